import { once } from '../base/once.ts';
import { KUBELET_IDENTITY } from '../components/kubelet.ts';
import type { HostState } from '../engine/state.ts';
import { endOf, firstIn } from './certificates.ts';

/** Prints the client certificate that a kubelet has renewed by itself. Its file holds the key too: only the certificate leaves the host. */
export const IDENTITY_PROBE = {
  name: 'kubelet-identity',
  script: `[ ! -e ${KUBELET_IDENTITY} ] || sed -n '/-BEGIN CERTIFICATE-/,/-END CERTIFICATE-/p' ${KUBELET_IDENTITY}`,
};

/** When it ends on a host that was read, in milliseconds since 1970; undefined: there is none. */
export const identityEnds = once(({ probes }: HostState) => endOf(probes[IDENTITY_PROBE.name]));

/** Whether there is one, and another authority than this one (PEM) has signed it. */
export const isOfAnotherSigner = ({ probes }: HostState, signer: string): boolean =>
  firstIn(probes[IDENTITY_PROBE.name])?.verify(firstIn(signer)!.publicKey) === false;
