import type { Facts } from '../../facts/facts.ts';
import { finding, isOurs, perHost, type PreflightCheck } from './preflight.ts';

/**
 * cloud-init runs at every boot, and ends only when all services have started. Ours wait for etcd and the API: on a host of the cluster it would keep
 * everybody from mending what it waits for.
 */
export const isUnfinished = (facts: Facts | undefined): boolean => facts?.boot?.cloudInit === true && !isOurs(facts);

/** It sets names and disks, installs packages, and may reboot at its end. Verbs that install have waited for it before they ask this. */
export const cloudInit: PreflightCheck = {
  id: 'cloud-init',
  title: 'cloud-init has finished',
  run: (context) =>
    perHost(context, ({ name }, facts) => [
      isUnfinished(facts)
        ? finding('error', name, {
            what: 'cloud-init is still running',
            hint: 'Wait for it: cloud-init status --wait there, which also reports failures.',
          })
        : undefined,
    ]),
};
