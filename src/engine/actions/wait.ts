import { sh } from '../../base/quote.ts';
import { scriptOf } from '../../base/scripts.ts';
import type { WaitAction } from '../step.ts';
import type { Kind } from './action.ts';

export const wait: Kind<WaitAction> = {
  reason: () => 'to be seen',
  functions: () => scriptOf('engine/wait'),
  shell: ({ condition, timeoutSeconds, units = [], restarts = Number.MAX_SAFE_INTEGER, followsStarts }) =>
    `s_condition() {\n${condition}\n}\ns_meanwhile() { ${followsStarts ? 's_follow_starts "$@"' : 'false'}; }\n` +
    sh`s_wait ${timeoutSeconds} ${restarts} ${units}\n`,
};
