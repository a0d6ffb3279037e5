import { count } from '../../base/words.ts';
import type { CertificatesReport, CertificateStatus } from '../../verbs/certificates.ts';
import { table } from '../style.ts';
import { continued } from '../writer.ts';

/** The table of `slipway certs status`, followed by the hosts that could not be read. */
export function certificatesText({ certificates, unread }: CertificatesReport, columns: number): string {
  const rows = certificates.map((each) => [each.host, certificateLabel(each), each.ends?.slice(0, 10) ?? '-', remaining(each.days)]);
  return [
    table([['HOST', 'CERTIFICATE', 'EXPIRES', 'REMAINING'], ...rows], columns),
    ...unread.map(({ host, message }) => `${host} could not be read: ${continued(message)}`),
  ].join('\n');
}

const remaining = (days: number | undefined): string =>
  days === undefined ? 'missing or not a certificate' : days < 0 ? 'expired' : count(days, 'day');

/** A certificate's name for display. JSON documents name a CA `authority etcd, the next`, which is shown as `etcd CA (new)`. */
export function certificateLabel({ name, ca, signsElsewhere }: Pick<CertificateStatus, 'name' | 'ca' | 'signsElsewhere'>): string {
  const [, caName, generation] = /^authority ([\w-]+)(?:, the (next|former))?$/.exec(name) ?? [];
  if (caName === undefined) return name;
  const notes = [
    ...(generation === undefined ? [] : [generation === 'next' ? 'new' : 'previous']),
    ...(ca === undefined ? [] : [ca]),
    ...(signsElsewhere ? ['external key'] : []),
  ];
  return `${caName} CA${notes.length === 0 ? '' : ` (${notes.join(', ')})`}`;
}
