import { sh } from '../../base/quote.ts';
import type { DirectoryAction } from '../step.ts';
import type { Kind } from './action.ts';

export const directory: Kind<DirectoryAction> = {
  reason({ path, mode, owner }, state) {
    const found = state.directories[path];
    if (!found && state.files[path]) return 'is a file, should be a directory';
    if (!found) return state.links[path] === undefined ? 'missing' : 'is a link, should be a directory';
    if (found.mode !== mode) return `mode ${found.mode}, should be ${mode}`;
    if (found.owner !== owner) return `owner ${found.owner}, should be ${owner}`;
    return undefined;
  },
  claims: ({ path }) => [path],
  shell({ path, mode, owner, shared }) {
    // A concurrent delivery may create /opt/slipway here. `rm` then fails on the directory, which is fine.
    const removed = sh`rm -f ${path} || [ -d ${path} ]`;
    // A dangling symlink to a shared directory is not replaced: its target may just be unmounted.
    const made = shared
      ? sh`[ -d ${path} ] || { [ ! -e ${path} ] || [ -L ${path} ] || ` + removed
      : sh`{ [ -d ${path} ] && [ ! -L ${path} ]; } || { { [ ! -e ${path} ] && [ ! -L ${path} ]; } || ` + removed;
    const unlessOwned = owner === 'root:root' ? sh`{ [ -O ${path} ] && [ -G ${path} ]; } || ` : '';
    // With fewer than five digits, chmod keeps a directory's inherited setgid bit.
    return sh`own ${path}; ` + made + sh`; mkdir -p ${path}; }; ` + unlessOwned + sh`chown ${owner} ${path}; chmod ${`0${mode}`} ${path}`;
  },
};
