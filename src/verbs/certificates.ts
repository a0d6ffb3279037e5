import { API_VERSION } from '../base/api-version.ts';
import { SlipwayError } from '../base/errors.ts';
import { DAY } from '../base/time.ts';
import { list } from '../base/words.ts';
import { asFarAsKnown } from '../components/declare.ts';
import { OPERATOR } from '../engine/step.ts';
import { plannedHosts, type Context } from '../phases/context/context.ts';
import { keepingSettings } from '../phases/context/keeping.ts';
import { certificatesOf } from '../phases/issue-certificates.ts';
import { signsElsewhere } from '../pki/rotation.ts';
import type { AuthorityRecord } from '../pki/types.ts';
import { certificatesProbe, heldIn } from '../view/certificates.ts';
import type { OpenCluster } from './open/cluster.ts';

export interface CertificateStatus {
  /** `operator`: what only the state directory knows, authorities and what was issued to people. */
  host: string;
  name: string;
  path?: string;
  /** ISO 8601; missing where the file is not there, or is no certificate. */
  ends?: string;
  /** Whole days from now; negative when it has ended. */
  days?: number;
  /** ISO 8601: the kubelet renews this certificate automatically by then. Missing once that time has passed. */
  renewedBy?: string;
  /** Of an authority that Slipway has not made: what its certificate calls it. */
  ca?: string;
  /** Of an authority: whether its certificates are signed where its key is, and not here. */
  signsElsewhere?: boolean;
}

export interface CertificatesReport {
  apiVersion: typeof API_VERSION;
  kind: 'CertificateList';
  certificates: readonly CertificateStatus[];
  /** Hosts that could not be read, and why. */
  unread: readonly { host: string; message: string }[];
}

/**
 * Keys in the inventory of the certificates that these names mean: `NAME` on every host that has it, or `HOST/NAME`; without names, of all. Throws
 * CERTIFICATE_UNKNOWN (usage).
 */
export function namedCertificates(context: Context, names: readonly string[]): ReadonlySet<string> {
  const all = plannedHosts(context).flatMap((host) =>
    certificatesOf(context, host).map(({ name }) => ({ name, key: `${host.name}/${name}` })),
  );
  const unknown = names.filter((given) => !all.some(({ name, key }) => given === name || given === key));
  if (unknown.length > 0)
    throw new SlipwayError(`no host has a certificate ${list(unknown)}`, {
      code: 'CERTIFICATE_UNKNOWN',
      category: 'usage',
      hint: `there are ${list([...new Set(all.map(({ name }) => name))].sort())}; HOST/NAME means that of one host`,
    });
  return new Set(all.flatMap(({ name, key }) => (names.length === 0 || names.includes(name) || names.includes(key) ? [key] : [])));
}

/** Every certificate as its host has it, whatever the state directory says of it; the first to end first. */
export async function certificates(open: OpenCluster): Promise<CertificatesReport> {
  const context = keepingSettings((await open.gather({ without: 'telling' })).context);
  const { cluster, inventory, now, unread = [] } = context;
  const timed = (notAfter: number): Pick<CertificateStatus, 'ends' | 'days'> => ({
    ends: new Date(notAfter).toISOString(),
    days: Math.floor((notAfter - now) / DAY),
  });
  const known = [
    ...Object.entries(inventory.authorities).flatMap(([name, { other, ...record }]) => [
      authority(`authority ${name}`, record),
      ...(other ? [authority(`authority ${name}, ${other.generation > record.generation ? 'the next' : 'the former'}`, other)] : []),
    ]),
    ...Object.entries(inventory.certificates).flatMap(([key, { notAfter }]) =>
      key.startsWith(`${OPERATOR}/`) ? [{ name: key.slice(OPERATOR.length + 1), notAfter }] : [],
    ),
  ].map(({ notAfter, ...known }): CertificateStatus => ({ host: OPERATOR, ...known, ...timed(notAfter) }));
  const onHosts = cluster.hosts
    .filter(({ name }) => context.facts[name] !== undefined)
    .map(async (host): Promise<CertificateStatus[]> => {
      const wanted = certificatesOf(asFarAsKnown(context), host);
      const held = heldIn((await (await open.runner(host.name)).run(certificatesProbe(wanted))).stdout);
      return wanted.map((certificate) => {
        const { path, notAfter, renewedBy = 0 } = held(certificate);
        const automatic = renewedBy > now ? { renewedBy: new Date(renewedBy).toISOString() } : {};
        return { host: host.name, name: certificate.name, path, ...(notAfter === undefined ? {} : timed(notAfter)), ...automatic };
      });
    });
  const all = [...known, ...(await Promise.all(onHosts)).flat()];
  return {
    apiVersion: API_VERSION,
    kind: 'CertificateList',
    certificates: all.sort((a, b) => (a.days ?? -Infinity) - (b.days ?? -Infinity)),
    unread: unread.map(({ host, error }) => ({ host: host.name, message: error.message })),
  };
}

/** Whether the cluster depends on it, and it is not there or has fewer days left. What was issued to people is meant to end. */
export const needsRenewal = ({ host, name, days, renewedBy }: CertificateStatus, within: number): boolean =>
  (host !== OPERATOR || name.startsWith('authority ')) && renewedBy === undefined && (days === undefined || days < within);

const authority = (
  name: string,
  record: AuthorityRecord,
): Pick<CertificateStatus, 'name' | 'ca' | 'signsElsewhere'> & { notAfter: number } => ({
  name,
  notAfter: record.notAfter,
  ...(record.ca && { ca: record.ca.name, signsElsewhere: signsElsewhere(record) }),
});
