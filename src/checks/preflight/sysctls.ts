import { SYSCTL_FILE, sysctls as needed } from '../../components/node.ts';
import { finding, perNode, type PreflightCheck } from './preflight.ts';

const nameOf = (path: string): string => path.slice(path.lastIndexOf('/') + 1);

/** The kernel has another name for the first. */
const wanted: Readonly<Record<string, string>> = { ...needed, 'net.ipv4.conf.all.forwarding': needed['net.ipv4.ip_forward']! };

/** Of all files the last one counts, by name and wherever it lies: sysctl.d(5). */
export const sysctls: PreflightCheck = {
  id: 'sysctls',
  title: 'Kernel parameters stay as nodes need them after a reboot',
  run: (context) =>
    perNode(context, ({ name }, { boot }) =>
      (boot?.sysctls ?? []).flatMap(({ place, key, value }) => {
        const should = wanted[key];
        if (should === undefined || should === value || nameOf(place).replace(/:\d+$/, '') <= nameOf(SYSCTL_FILE)) return [];
        return [
          finding('warning', name, {
            what: `${place} sets ${key} to ${value} at the next boot, after ${nameOf(SYSCTL_FILE)}`,
            hint: `Nodes need ${should}: change or remove that line.`,
          }),
        ];
      }),
    ),
};
