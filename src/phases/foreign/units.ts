import { sh } from '../../base/quote.ts';
import { declarations } from '../../components/declare.ts';
import type { Host } from '../../config/cluster.ts';
import type { Desired } from '../../engine/step.ts';
import type { CaName } from '../../pki/types.ts';
import { plannedHosts, stateOf, type Context } from '../context/context.ts';
import { referenceState } from '../issue-certificates.ts';
import { stopForeignStep } from '../steps/step-ids.ts';

/**
 * The units that run with another cluster's CAs, as after a run with the wrong state directory: the host has a different CA, and the unit's
 * certificates differ from the issued ones. A daemon reads its CAs only at startup.
 */
export function foreignUnits(context: Context, host: Host): string[] {
  const { files, units } = stateOf(context, host);
  const declared = declarations(context, host).map(({ declaration }) => declaration);
  const foreign = declared.some(({ files: written = [] }) =>
    written.some(({ path, from }) => {
      if (!('ref' in from) || !from.ref.startsWith('authority:')) return false;
      const wanted = referenceState(context, from.ref).sha256;
      const before = context.inventory.authorities[from.ref.slice('authority:'.length) as CaName]?.trust?.before;
      return wanted !== undefined && files[path] !== undefined && ![wanted, before].includes(files[path].sha256);
    }),
  );
  if (!foreign) return [];
  return declared.flatMap(({ unit, certificates = [] }) => {
    const others = certificates.some(({ name, certificatePath }) => {
      const found = files[certificatePath]?.sha256;
      return found !== undefined && found !== context.inventory.certificates[`${host.name}/${name}`]?.certificateSha256;
    });
    return unit && others && units[unit.name]?.active === 'active' ? [unit.name] : [];
  });
}

/**
 * Stops those units before anything is written, so that the host itself shows what remains to be started if the run is interrupted.
 * Stopping is harmless for etcd members that do not trust each other.
 */
export function stopForeign(context: Context): Desired[] {
  return plannedHosts(context).flatMap((host): Desired[] => {
    const units = foreignUnits(context, host);
    if (units.length === 0) return [];
    const last = units.filter((unit) => unit === ETCD);
    const first = units.filter((unit) => unit !== ETCD);
    return [
      {
        id: stopForeignStep(host),
        host: host.name,
        summary: `stop units that use the CAs of another cluster: ${units.join(', ')}`,
        drift: true,
        action: {
          kind: 'script',
          // etcd stops last: without it, an API server takes 90 seconds to exit. The kubelet's auto-renewed certificate is from the other
          // CA too.
          script: [first, last]
            .flatMap((some) => (some.length === 0 ? [] : [sh`systemctl stop ${some}`]))
            .concat(DELETE_RENEWED_KUBELET_CERTS)
            .join('\n'),
        },
      },
    ];
  });
}

/** Deletes the kubelet's auto-renewed client certificates, so that it starts with the one that Slipway issued. */
export const DELETE_RENEWED_KUBELET_CERTS = 'rm -f /var/lib/kubelet/pki/kubelet-client-*.pem';

const ETCD = 'etcd.service';
