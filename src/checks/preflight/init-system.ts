import { finding, perHost, type PreflightCheck } from './preflight.ts';

/** The systemd version of Debian 11, the oldest that nodes are known to work with. */
const oldest = 247;

export const initSystem: PreflightCheck = {
  id: 'init-system',
  title: 'systemd is the init system',
  run: (context) =>
    perHost(context, ({ name }, { init, systemdVersion }) => {
      if (init !== 'systemd')
        return [
          finding('error', name, {
            what: `process 1 is ${init}, not systemd`,
            hint: 'Every component runs as a systemd unit: boot the host (or container) with systemd.',
          }),
        ];
      if (systemdVersion < oldest)
        return [
          finding('error', name, {
            what: `systemd ${systemdVersion} is too old`,
            hint: `At least systemd ${oldest} is needed: upgrade the operating system.`,
          }),
        ];
      return [];
    }),
};
