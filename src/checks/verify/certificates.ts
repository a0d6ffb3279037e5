import { groupBy } from '../../base/group.ts';
import { DAY } from '../../base/time.ts';
import { count } from '../../base/words.ts';
import { KUBELET_IDENTITY } from '../../components/kubelet.ts';
import type { Host } from '../../config/cluster.ts';
import { signsElsewhere } from '../../pki/rotation.ts';
import type { CertificateSpec } from '../../pki/types.ts';
import { certificatesProbe, parseHostCertificates } from '../../view/certificates.ts';
import { asked } from './health.ts';
import {
  declared,
  failing,
  verdict,
  warning,
  type CheckContext,
  type CheckResult,
  type VerifyFinding,
  type VerifyCheck,
  type VerifyContext,
} from './verify.ts';

/** Warn when fewer days than this are left. */
export const SOON = 30;

interface Ending {
  name: string;
  /** For messages. */
  label: string;
  host: string | undefined;
  notAfter: number;
  /** See Held. */
  renewedBy?: number | undefined;
  /** How to renew it. */
  hint: string;
}

/** Checks the files on the hosts, because an interrupted renewal looks complete in the state directory. */
export const certificates: VerifyCheck = {
  id: 'certificates',
  title: `No certificate expires within ${SOON} days`,
  covers: () => true,
  probe: (host, context) => certificatesProbe(wantedOn(context, host)),
  run(context) {
    const all = endings(context);
    if (all.length === 0) return verdict([warning([], 'no certificate was issued from this state directory')], { message: '' });
    const days = ({ notAfter }: Ending): number => Math.floor((notAfter - context.now) / DAY);
    const findings: VerifyFinding[] = all.flatMap((ending) => {
      const left = days(ending);
      const hosts = ending.host === undefined ? [] : [ending.host];
      if (ending.notAfter <= context.now)
        return [
          failing(hosts, `${ending.label} expired on ${date(ending.notAfter)}`, {
            hint: ending.hint,
          }),
        ];
      const isDue = left < SOON && (ending.renewedBy ?? 0) < context.now;
      return isDue ? [warning(hosts, `${ending.label} expires in ${count(left, 'day')}`, { hint: ending.hint })] : [];
    });
    const first = all.reduce((a, b) => (b.notAfter < a.notAfter ? b : a));
    return verdict(findings, {
      message: `${count(all.length, 'certificate')}, the first expires in ${count(days(first), 'day')}`,
      data: {
        certificates: all.map((ending) => ({
          host: ending.host,
          name: ending.name,
          ends: new Date(ending.notAfter).toISOString(),
          days: days(ending),
        })),
      },
    });
  },
};

/** The earliest certificate expiry on each host that has one, from this check's result. */
export function earliestExpiries({ data }: CheckResult): Map<string | undefined, number> {
  const { certificates: all = [] } = (data ?? {}) as { certificates?: readonly { host: string | undefined; ends: string }[] };
  return new Map([...groupBy(all, ({ host }) => host)].map(([host, own]) => [host, Math.min(...own.map(({ ends }) => Date.parse(ends)))]));
}

const wantedOn = (context: VerifyContext, host: Host): CertificateSpec[] =>
  declared(context, host).flatMap(({ declaration }) => declaration.certificates ?? []);

function endings(context: CheckContext): Ending[] {
  const { inventory } = context;
  const authorities = Object.entries(inventory.authorities).map(([name, { notAfter }]) => ({
    name: `authority ${name}`,
    label: `the ${name} CA`,
    host: undefined,
    notAfter,
    hint: `slipway certs rotate-ca ${name}`,
  }));
  const leaves = asked(context).flatMap((host) => {
    const held = parseHostCertificates(context.seen(host)!);
    return wantedOn(context, host).flatMap((certificate) => {
      const { path, notAfter, renewedBy } = held(certificate);
      if (notAfter === undefined) return [];
      const { name } = certificate;
      const hint = wayToRenew(context, certificate, { path, notAfter });
      return [{ name, label: `the certificate ${name}`, host: host.name, notAfter, renewedBy, hint }];
    });
  });
  return [...authorities, ...leaves];
}

function wayToRenew(
  { inventory, now }: CheckContext,
  { authority: name }: CertificateSpec,
  held: { path: string; notAfter: number },
): string {
  const authority = inventory.authorities[name];
  // A renewed certificate would expire at the same time, with its CA.
  if (authority !== undefined && held.notAfter >= authority.notAfter) return `slipway certs rotate-ca ${name}`;
  if (signsElsewhere(authority)) return 'slipway certs requests writes its certificate signing request';
  if (held.path === KUBELET_IDENTITY && held.notAfter > now)
    return 'the kubelet has not renewed it automatically: see kubectl get csr, then systemctl restart kubelet there';
  return 'slipway certs renew';
}

function date(time: number): string {
  return new Date(time).toISOString().slice(0, 10);
}
