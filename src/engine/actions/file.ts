import { basename, dirname } from 'node:path';
import { sha256Of } from '../../base/digest.ts';
import { bug } from '../../base/errors.ts';
import { oncePerText } from '../../base/once.ts';
import { sh } from '../../base/quote.ts';
import type { HostState } from '../state.ts';
import type { Content, FileAction } from '../step.ts';
import type { Kind } from './action.ts';

/** Most files are the same on every host. */
const digestOfText = oncePerText(sha256Of);

const digestOfContent = (content: Content): string | undefined => ('text' in content ? digestOfText(content.text) : content.sha256);

/** Whether the path currently has other content than desired, so that a process may have read the wrong content. */
export const hasOtherContent = ({ path, content }: FileAction, { files, links }: HostState): boolean =>
  path in files ? files[path]!.sha256 !== digestOfContent(content) : path in links;

/**
 * The temporary path to write before renaming. It is a dotfile, so that directory watchers ignore it: the kubelet would start a pod from
 * it, and could wait minutes for that pod to stop before starting the right one (pkg/kubelet/config/file_linux.go).
 */
export const temporaryPathOf = (path: string): string => `${dirname(path)}/.${basename(path)}.slipway-new`;

/** Whether the path is a systemd unit file. The unit's original state is recorded before the file is written. */
const isUnitFile = (path: string): boolean => /\/systemd\/system\/[^/]+$/.test(path);

/**
 * Whether the path is in a shared systemd directory, which may not exist yet. systemd always reads /usr/lib/systemd/system, but Debian
 * without merged /usr (an upgraded Debian 11) may lack it, and most hosts have no drop-in directories for systemd's own daemons.
 */
const isInSystemd = (path: string): boolean => /\/systemd\/[^/]+\/[^/]+$/.test(path);

/**
 * Writes atomically: to a temporary file with the final mode and owner, which is flushed and renamed over the target.
 * Content that exists only on the host is copied from the existing file to fix its mode or owner. Symlinks are never followed, and hard
 * links to the file are not affected.
 */
export const file: Kind<FileAction> = {
  reason({ path, mode, owner, content, once }, state) {
    const found = state.files[path];
    if (!found && state.directories[path]) return 'is a directory, should be a file';
    if (!found) return state.links[path] === undefined ? 'missing' : once ? undefined : 'is a link, should be a file';
    if (once) return undefined;
    const wanted = digestOfContent(content);
    if (wanted === undefined) return 'new content, known after issue';
    if (found.sha256 !== wanted) return 'content differs';
    if (found.mode !== mode) return `mode ${found.mode}, should be ${mode}`;
    if (found.owner !== owner) return `owner ${found.owner}, should be ${owner}`;
    return undefined;
  },
  // Reset stops the units that Slipway manages, so a unit file is not claimed before the unit's original state is recorded.
  claims: ({ path }) => (isUnitFile(path) ? [] : [path]),
  shell({ path, mode, owner, content }, [bytes]) {
    const temporary = temporaryPathOf(path);
    // Needed even for 0600: the umask is ignored in a directory with a default ACL (acl(5)).
    const chmod = sh`chmod ${mode} ${temporary}; `;
    const chown = owner === 'root:root' ? '' : sh`chown ${owner} ${temporary}; `;
    return (
      (isUnitFile(path) ? sh`note units ${basename(path)}; ` : '') +
      (isInSystemd(path) ? sh`[ -d ${dirname(path)} ] || { note made ${dirname(path)}; mkdir -p ${dirname(path)}; }; ` : '') +
      sh`own ${path}; { [ ! -e ${temporary} ] && [ ! -L ${temporary} ]; } || rm -f ${temporary}; umask 077; : >${temporary}; umask 022; ` +
      chown +
      chmod +
      (bytes === undefined ? copied(path, { temporary, content }) : sh`s_write ${bytes.length} ${temporary}`) +
      sh`; vacate ${path} && mv -fT ${temporary} ${path} || { rm -f ${temporary}; exit 1; }`
    );
  },
};

function copied(path: string, { temporary, content }: { temporary: string; content: Content }): string {
  if (!('ref' in content) || content.sha256 === undefined) throw bug(`nobody has the bytes of ${path}`);
  return sh`[ -f ${path} ] && [ ! -L ${path} ] && cat ${path} >${temporary} && echo ${`${content.sha256}  ${temporary}`} | sha256sum -c --status || { rm -f ${temporary}; echo ${`${path} has changed meanwhile: run the same command again`}; exit 1; }; sync ${temporary}`;
}
