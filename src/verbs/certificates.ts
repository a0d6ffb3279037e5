import { API_VERSION } from '../base/api-version.ts';
import { SlipwayError } from '../base/errors.ts';
import { DAY } from '../base/time.ts';
import { list } from '../base/words.ts';
import { withKnownHosts } from '../components/declare.ts';
import { OPERATOR } from '../engine/step.ts';
import { plannedHosts, type Context } from '../phases/context/context.ts';
import { withInstalledSettings } from '../phases/context/as-installed.ts';
import { certificatesOf } from '../phases/issue-certificates.ts';
import { signsElsewhere } from '../pki/rotation.ts';
import type { CaRecord } from '../pki/types.ts';
import { certificatesProbe, parseHostCertificates } from '../view/certificates.ts';
import type { OpenCluster } from './open/cluster.ts';

export interface CertificateStatus {
  /** `operator` for certificates that only the state directory knows: CAs and user certificates. */
  host: string;
  name: string;
  path?: string;
  /** The expiry, ISO 8601. Absent if the file is missing or is not a certificate. */
  ends?: string;
  /** Whole days until expiry; negative once expired. */
  days?: number;
  /** ISO 8601: the kubelet renews this certificate automatically by then. Missing once that time has passed. */
  renewedBy?: string;
  /** For an imported CA: the name in its certificate. */
  ca?: string;
  /** For a CA: whether its key is external, so that certificates are not signed on this machine. */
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
 * The inventory keys of the named certificates: `NAME` selects it on every host, `HOST/NAME` on one, and no names select all. Throws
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

/** All certificates, earliest expiry first. Those of hosts are read from the hosts, not from the state directory. */
export async function certificates(open: OpenCluster): Promise<CertificatesReport> {
  const context = withInstalledSettings((await open.gather({ without: 'telling' })).context);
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
      const wanted = certificatesOf(withKnownHosts(context), host);
      const held = parseHostCertificates((await (await open.runner(host.name)).run(certificatesProbe(wanted))).stdout);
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

/**
 * Whether the cluster depends on the certificate, and it is missing or expires within `within` days. User certificates are meant to expire.
 */
export const needsRenewal = ({ host, name, days, renewedBy }: CertificateStatus, within: number): boolean =>
  (host !== OPERATOR || name.startsWith('authority ')) && renewedBy === undefined && (days === undefined || days < within);

const authority = (name: string, record: CaRecord): Pick<CertificateStatus, 'name' | 'ca' | 'signsElsewhere'> & { notAfter: number } => ({
  name,
  notAfter: record.notAfter,
  ...(record.ca && { ca: record.ca.name, signsElsewhere: signsElsewhere(record) }),
});
