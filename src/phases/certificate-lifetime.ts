import { isNode } from '../components/topology.ts';
import type { Host } from '../config/cluster.ts';
import { signsElsewhere } from '../pki/rotation.ts';
import type { CertificateSpec } from '../pki/types.ts';
import { runningOn } from '../view/running.ts';
import { versionsRunning } from '../view/upgrades.ts';
import type { Context } from './context/context.ts';
import { upgradeOf } from './context/intent.ts';

/** The certificate with the lifetime limit of the cluster file, if there is one. */
export const withMaxDays = ({ cluster: { pki } }: Context, spec: CertificateSpec): CertificateSpec =>
  pki.certificateDays === undefined ? spec : { ...spec, maxDays: pki.certificateDays };

/**
 * With `pki.certificateDays`, an upgrade renews the certificates of every host that it has not finished yet. A rollback changes as little
 * as it can.
 */
export function isRenewedByUpgrade(context: Context, host: Host, spec: CertificateSpec): boolean {
  const { cluster, inventory, versions } = context;
  const upgrading = upgradeOf(context);
  if (cluster.pki.certificateDays === undefined || upgrading === undefined || upgrading.back === true) return false;
  if (signsElsewhere(inventory.authorities[spec.authority])) return false;
  if (isNode(host)) return runningOn(context, host.name).versions.kubelet !== versions.kubernetes;
  return versionsRunning(context).some((version) => version !== versions.kubernetes);
}
