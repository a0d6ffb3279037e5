import type { Facts } from '../../facts/facts.ts';
import { finding, isOurs, perHost, type PreflightCheck } from './preflight.ts';

/**
 * cloud-init runs at every boot and finishes only when all services have started, and Slipway's services wait for etcd and the API. So it
 * is ignored on installed hosts, where waiting for it would block the repair that it needs.
 */
export const isUnfinished = (facts: Facts | undefined): boolean => facts?.boot?.cloudInit === true && !isOurs(facts);

/** cloud-init sets up hostnames and disks, installs packages and may reboot. Commands that install wait for it before this check. */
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
