import { scriptOf } from '../../base/scripts.ts';
import { VAR } from '../state.ts';
import type { UserAction } from '../step.ts';
import type { Kind } from './action.ts';

export const user: Kind<UserAction> = {
  reason: ({ name }, state) => (state.users.includes(name) ? undefined : 'missing'),
  shell: ({ name, home }) => scriptOf('engine/user', { NAME: name, HOME_AT: home, VAR }),
};
