import { SYSCTL_FILE, sysctls as needed } from '../../components/node.ts';
import { suffices } from '../../engine/actions/sysctl.ts';
import { finding, perNode, type PreflightCheck } from './preflight.ts';

const nameOf = (path: string): string => path.slice(path.lastIndexOf('/') + 1);

const fileOf = (place: string): string => place.replace(/:\d+$/, '');

const lastOfEachFile = <Line extends { place: string; key: string }>(lines: readonly Line[]): Line[] => [
  ...new Map(lines.map((line) => [`${fileOf(line.place)} ${line.key}`, line])).values(),
];

/** tuned and `sysctl --system` read this file after all others: sysctl(8). */
const LAST = '/etc/sysctl.conf';

/** The file whose name sorts last wins, whichever directory it is in: sysctl.d(5). */
export const sysctls: PreflightCheck = {
  id: 'sysctls',
  title: 'Required kernel parameters persist after a reboot',
  run: (context) =>
    perNode(context, ({ name }, { boot }) =>
      lastOfEachFile(boot?.sysctls ?? []).flatMap(({ place, key, value }) => {
        // The kernel has two names for it.
        const should = needed[key === 'net.ipv4.conf.all.forwarding' ? 'net.ipv4.ip_forward' : key];
        const file = fileOf(place);
        if (should === undefined || suffices(key, value, should) || (file !== LAST && nameOf(file) <= nameOf(SYSCTL_FILE))) return [];
        const when = file === LAST ? 'whenever tuned starts or sysctl --system is run' : 'at the next boot';
        return [
          finding('warning', name, {
            what: `${place} sets ${key} to ${value} ${when}, after ${nameOf(SYSCTL_FILE)}`,
            hint: `Nodes need ${should}: change or remove that line.`,
          }),
        ];
      }),
    ),
};
