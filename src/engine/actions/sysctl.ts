import { quote, sh, type Shell } from '../../base/quote.ts';
import type { SysctlAction } from '../step.ts';
import type { Kind } from './action.ts';

/** Sets values in the running kernel and records the previous ones. A separate file step persists them across boots. */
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

/** Whether the value is a minimum: a higher value on the host is kept. */
const isLimit = (key: string): boolean => key.startsWith('fs.inotify.');

/** Whether the current value of a kernel parameter is acceptable. */
export const suffices = (key: string, found: string | undefined, wanted: string): boolean =>
  isLimit(key) ? Number(found) >= Number(wanted) : found === wanted;

export const sysctlPath = (key: string): string => `/proc/sys/${key.replaceAll('.', '/')}`;

const REDIRECTS = 'net.ipv4.conf.all.accept_redirects';

/** Records the parameter that the kernel changes whenever this key changes. It is recorded after the key, so it is restored after it. */
function noteAlong(key: string): Shell {
  return key === 'net.ipv4.ip_forward' ? sh`note sysctls ${REDIRECTS}="$(cat ${sysctlPath(REDIRECTS)})"; ` : '';
}
