import type { CatalogEntry, RequiredValue } from './entry.ts';

const repository = 'https://helm.linkerd.io/edge';

const certificate = (path: string, alternative: string): RequiredValue => ({
  anyOf: [path, alternative],
  what: `the value ${path}`,
  hint: 'Put its certificates and keys into a valuesFile. The catalog page of the manual has the commands.',
});

export const linkerd: CatalogEntry = {
  summary: 'the Linkerd service mesh, from its edge releases',
  namespace: 'linkerd',
  // The init container of its proxies needs NET_ADMIN. Its CNI agent is omitted for the same reason as Istio's.
  privileged: true,
  version: '2026.12.5',
  charts: [
    { release: 'linkerd-crds', repository, chart: 'linkerd-crds', values: () => ({ installGatewayAPI: true }) },
    {
      release: 'linkerd',
      repository,
      chart: 'linkerd-control-plane',
      values: ({ network }) => ({
        clusterDomain: network.clusterDomain,
        clusterNetworks: `${network.podCidr},${network.serviceCidr}`,
        disableHeartBeat: true,
      }),
      required: [
        certificate('identityTrustAnchorsPEM', 'identity.externalCA'),
        ...['crtPEM', 'keyPEM'].map((key) => certificate(`identity.issuer.tls.${key}`, 'identity.issuer.scheme')),
        // Otherwise every rendering has other webhook certificates, which expire unnoticed after a year.
        ...['proxyInjector', 'profileValidator', 'policyValidator'].flatMap((webhook) =>
          ['crtPEM', 'keyPEM', 'caBundle'].map((key) => certificate(`${webhook}.${key}`, `${webhook}.externalSecret`)),
        ),
      ],
    },
  ],
};
