import { once } from '../base/once.ts';
import { KUBELET_IDENTITY } from '../components/kubelet.ts';
import type { HostState } from '../engine/state.ts';
import { endOf, firstIn } from './certificates.ts';

/** Prints the client certificate that a kubelet has renewed. Its file holds the key too: only the certificate leaves the host. */
export const IDENTITY_PROBE = {
  name: 'kubelet-identity',
  script: `[ ! -e ${KUBELET_IDENTITY} ] || sed -n '/-BEGIN CERTIFICATE-/,/-END CERTIFICATE-/p' ${KUBELET_IDENTITY}`,
};

/** The expiry of that certificate, in milliseconds since 1970. Undefined if there is none. */
export const kubeletCertificateExpiry = once(({ probes }: HostState) => endOf(probes[IDENTITY_PROBE.name]));

/** Whether that certificate exists and was signed by a CA other than `signer` (PEM). */
export const isOfAnotherSigner = ({ probes }: HostState, signer: string): boolean =>
  firstIn(probes[IDENTITY_PROBE.name])?.verify(firstIn(signer)!.publicKey) === false;
