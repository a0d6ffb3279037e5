import { X509Certificate } from 'node:crypto';
import { sh, type Shell } from '../base/quote.ts';
import { KUBELET_IDENTITY } from '../components/kubelet.ts';

/** Of a certificate that a component declares. */
interface Placed {
  name: string;
  certificatePath: string;
}

/** Prints these certificates of a host. A file may hold the key too: only certificates leave the host. */
export const certificatesProbe = (wanted: readonly Placed[]): Shell =>
  sh`awk 'FNR == 1 { print "@" FILENAME } /-BEGIN CERTIFICATE-/, /-END CERTIFICATE-/' /dev/null $(ls ${[...wanted.map(({ certificatePath }) => certificatePath), KUBELET_IDENTITY]} 2>/dev/null)`;

/** A certificate as its host has it. */
export interface Held {
  path: string;
  /** When it ends, in milliseconds since 1970; undefined: the file is not there, or is no certificate. */
  notAfter: number | undefined;
}

/** The inverse of the probe. What the kubelet has renewed by itself takes the place of what it was given. */
export function heldIn(printed: string): (certificate: Placed) => Held {
  const ends = new Map(printed.split(/^@/m).map((part) => [part.slice(0, part.indexOf('\n')), endOf(part)]));
  return ({ name, certificatePath }) => {
    const path = name === 'kubelet' && ends.get(KUBELET_IDENTITY) !== undefined ? KUBELET_IDENTITY : certificatePath;
    return { path, notAfter: ends.get(path) };
  };
}

/** When the first certificate in a text ends, in milliseconds since 1970; undefined: there is none. */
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
