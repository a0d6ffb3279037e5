import { X509Certificate } from 'node:crypto';
import { sh, type Shell } from '../base/quote.ts';
import { KUBELET_IDENTITY } from '../components/kubelet.ts';

/** The name and path of a certificate that a component declares. */
interface Placed {
  name: string;
  certificatePath: string;
}

/** Prints these certificates of a host. A file may hold the key too: only certificates leave the host. */
export const certificatesProbe = (wanted: readonly Placed[]): Shell =>
  sh`awk 'FNR == 1 { print "@" FILENAME } /-BEGIN CERTIFICATE-/, /-END CERTIFICATE-/' /dev/null $(ls ${[...wanted.map(({ certificatePath }) => certificatePath), KUBELET_IDENTITY]} 2>/dev/null)`;

/** A certificate as found on its host. */
export interface Held {
  path: string;
  /** The expiry, in milliseconds since 1970. Undefined if the file is missing or is not a certificate. */
  notAfter: number | undefined;
  /** For a certificate that the kubelet renews automatically: when it should have done so at the latest. */
  renewedBy?: number;
}

/** A kubelet renews its certificate after 70 to 90 percent of the lifetime (client-go, util/certificate/certificate_manager.go). */
const KUBELET_RENEWS_BY = 0.9;

/** Parses the probe's output. A certificate that the kubelet has renewed replaces its initial one. */
export function parseHostCertificates(printed: string): (certificate: Placed) => Held {
  const texts = textsIn(printed);
  return ({ name, certificatePath }) => {
    const renewed = name === 'kubelet' ? firstIn(texts.get(KUBELET_IDENTITY)) : undefined;
    if (renewed === undefined) return { path: certificatePath, notAfter: endOf(texts.get(certificatePath)) };
    const [notBefore, notAfter] = [Date.parse(renewed.validFrom), Date.parse(renewed.validTo)];
    return { path: KUBELET_IDENTITY, notAfter, renewedBy: notBefore + (notAfter - notBefore) * KUBELET_RENEWS_BY };
  };
}

/** The probe's output for each file, by path. */
export const textsIn = (printed: string): Map<string, string> =>
  new Map(printed.split(/^@/m).map((part) => [part.slice(0, part.indexOf('\n')), part]));

/** The expiry of the first certificate in a text, in milliseconds since 1970. Undefined if there is none. */
export function endOf(text = ''): number | undefined {
  const end = Date.parse(firstIn(text)?.validTo ?? '');
  return Number.isNaN(end) ? undefined : end;
}

export function firstIn(text = ''): X509Certificate | undefined {
  const begin = text.indexOf('-----BEGIN');
  try {
    return begin === -1 ? undefined : new X509Certificate(text.slice(begin));
  } catch {
    return undefined;
  }
}
