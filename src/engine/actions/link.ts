import { sh } from '../../base/quote.ts';
import type { LinkAction } from '../step.ts';
import type { Kind } from './action.ts';
import { temporaryPathOf } from './file.ts';

/** An existing link is replaced by rename, so that the path never disappears. */
export const link: Kind<LinkAction> = {
  reason({ path, target, once }, state) {
    const found = state.links[path];
    if (found === target) return undefined;
    if (once && (found !== undefined || state.files[path] || state.directories[path])) return undefined;
    if (found !== undefined) return `points to ${found}`;
    if (state.files[path]) return 'is a file, should be a link';
    return state.directories[path] ? 'is a directory, should be a link' : 'missing';
  },
  claims: ({ path }) => [path],
  shell: ({ path, target, once }) =>
    (once ? sh`[ ! -e ${path} ] && [ ! -L ${path} ] || exit 0; ` : '') +
    sh`own ${path}; vacate ${path}; if [ -e ${path} ] || [ -L ${path} ]; then ` +
    sh`ln -sfn ${target} ${temporaryPathOf(path)}; mv -fT ${temporaryPathOf(path)} ${path}; else ln -sT ${target} ${path}; fi`,
};
