import { quote, sh, type Shell } from '../../base/quote.ts';
import type { SysctlAction } from '../step.ts';
import type { Kind } from './action.ts';

/** Sets the running kernel's values and remembers the ones before; the file that sets them at boot is a file step. */
export const sysctl: Kind<SysctlAction> = {
  reason({ settings }, state) {
    const wrong = Object.entries(settings).filter(([key, value]) => !suffices(key, state.sysctls[key], value));
    return wrong.length === 0
      ? undefined
      : wrong.map(([key, value]) => `${key} is ${state.sysctls[key] ?? 'not there'}, should be ${value}`).join('; ');
  },
  shell: ({ settings }) =>
    Object.entries(settings)
      .map(([key, value]) => {
        const path = sysctlPath(key);
        return (
          sh`[ -e ${path} ] || { echo ${`the kernel has no ${key}`}; exit 1; }; s_v=$(tr '\t' ' ' <${path}); [ "$s_v" ${isLimit(key) ? '-ge' : '='} ${value} ] || { note sysctls ${key}="$s_v"; ` +
          noteAlong(key) +
          sh`printf '%s\\n' ${value} >${quote(path)}; }`
        );
      })
      .join('\n'),
};

/** What the host has more of, it keeps. */
const isLimit = (key: string): boolean => key.startsWith('fs.inotify.');

/** Whether a kernel parameter can stay as it was found. */
export const suffices = (key: string, found: string | undefined, wanted: string): boolean =>
  isLimit(key) ? Number(found) >= Number(wanted) : found === wanted;

export const sysctlPath = (key: string): string => `/proc/sys/${key.replaceAll('.', '/')}`;

const REDIRECTS = 'net.ipv4.conf.all.accept_redirects';

/** What the kernel changes along with a key, either way. It is noted behind that key, and so put back after it. */
function noteAlong(key: string): Shell {
  return key === 'net.ipv4.ip_forward' ? sh`note sysctls ${REDIRECTS}="$(cat ${sysctlPath(REDIRECTS)})"; ` : '';
}
