import { sh } from '../../base/quote.ts';
import { finding, list, perNode, size, type PreflightCheck } from './preflight.ts';

/** The kubelet refuses to start with swap on (failSwapOn), because memory limits would not hold. */
export const swap: PreflightCheck = {
  id: 'swap',
  title: 'Swap is off',
  run: (context) =>
    perNode(context, ({ name }, facts) => {
      const later = facts.boot?.swapServices ?? [];
      if (facts.swap.length === 0)
        return later.map((service) =>
          finding('warning', name, {
            what: `${service} re-enables swap at the next boot, and the kubelet will not start then`,
            hint: `Run ${sh`systemctl disable ${service}`}.`,
          }),
        );
      const devices = facts.swap.map(({ device, size: bytes }) => `${device} (${size(bytes)})`);
      const forGood =
        later.length > 0 ? sh`systemctl disable ${later}` : 'run the same command again: from then on it stays off after a reboot, too';
      return [finding('error', name, { what: `swap is on: ${list(devices)}`, hint: `Run swapoff -a, and ${forGood}.` })];
    }),
};
