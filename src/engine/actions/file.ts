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

/** Whether who read that path may have read something else than is to be there. */
export const isOfOtherBytes = ({ path, content }: FileAction, { files, links }: HostState): boolean =>
  path in files ? files[path]!.sha256 !== digestOfContent(content) : path in links;

/**
 * Where something is made before it takes that path. Hidden from who reads the whole directory: a kubelet would start a pod from it, and may wait
 * minutes for that one to end before it starts the right one (pkg/kubelet/config/file_linux.go).
 */
export const temporaryOf = (path: string): string => `${dirname(path)}/.${basename(path)}.slipway-new`;

/** A unit of systemd, whose state before we came is noted. */
const isUnitFile = (path: string): boolean => /\/systemd\/system\/[^/]+$/.test(path);

/**
 * Others put files there as well, and it may not be there: systemd reads /usr/lib/systemd/system everywhere, but a Debian that keeps /lib apart from
 * /usr/lib (11, when it was upgraded) may not have it; and most hosts have no drop-ins for systemd's own daemons.
 */
const isInSystemd = (path: string): boolean => /\/systemd\/[^/]+\/[^/]+$/.test(path);

/**
 * Never half a file: written beside the target with its final mode and owner, flushed, renamed over it. Bytes that only the host has are copied from the
 * file that has another mode or owner: never through a link, and no other name of that file is touched.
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
  // Reset stops the units that are ours: not before it is noted how they were.
  claims: ({ path }) => (isUnitFile(path) ? [] : [path]),
  shell({ path, mode, owner, content }, [bytes]) {
    const temporary = temporaryOf(path);
    // Also for 0600: in a directory with a default ACL the umask does not count (acl(5)).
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
