import type { CertificateSpec } from '../pki/types.ts';
import type { FileSpec, Flag } from './component.ts';
import { PKI } from './topology.ts';

export interface ClientIdentity {
  /** File names: /etc/kubernetes/NAME.conf and /etc/kubernetes/pki/NAME.{crt,key}. */
  name: string;
  user: string;
  groups?: readonly string[];
  server: string;
}

/** A client certificate signed by the cluster's CA. */
export function clientCertificate({ name, user, groups = [] }: Omit<ClientIdentity, 'server'>): CertificateSpec {
  return {
    name,
    authority: 'kubernetes',
    commonName: user,
    organizations: groups,
    usages: ['client'],
    dnsNames: [],
    ipAddresses: [],
    certificatePath: `${PKI}/${name}.crt`,
    keyPath: `${PKI}/${name}.key`,
    owner: 'root:root',
  };
}

/**
 * One certificate for a daemon that is an API client and also serves health and metrics on the loopback, with the flags that make it serve
 * that certificate. Without them it generates two RSA keys at each start, before it can become leader, and a self-signed certificate that
 * cannot be verified (client-go, GenerateSelfSignedCertKey).
 */
export function servingClient(identity: ClientIdentity): { certificate: CertificateSpec; flags: Flag[] } {
  const client = clientCertificate(identity);
  return {
    certificate: { ...client, usages: ['server', 'client'], dnsNames: ['localhost'], ipAddresses: ['127.0.0.1'] },
    flags: [
      { name: 'tls-cert-file', value: client.certificatePath },
      { name: 'tls-private-key-file', value: client.keyPath },
    ],
  };
}

/** A kubeconfig that refers to the certificate and key by path, so that a running client picks up a renewed certificate. */
export function kubeconfig({ name, user, server }: ClientIdentity, path = `/etc/kubernetes/${name}.conf`): FileSpec {
  return {
    path,
    from: {
      template: 'kubeconfig.hbs',
      data: { server, user, authority: `${PKI}/ca.crt`, certificate: `${PKI}/${name}.crt`, key: `${PKI}/${name}.key` },
    },
  };
}
