import { finding, perHost, type PreflightCheck } from './preflight.ts';

/** It sets names and disks, installs packages, and may reboot at its end. Verbs that install have waited for it before they ask this. */
export const cloudInit: PreflightCheck = {
  id: 'cloud-init',
  title: 'Hosts are finished',
  run: (context) =>
    perHost(context, ({ name }, { boot }) => [
      boot?.cloudInit
        ? finding('error', name, {
            what: 'cloud-init is still at work',
            hint: 'Wait for it: cloud-init status --wait there, which also tells when it has failed.',
          })
        : undefined,
    ]),
};
