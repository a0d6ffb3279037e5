import { contains, dnsAddressIn, isIPv4, isIPv6, rangeOf } from '../addresses.ts';
import type { ArtifactsConfig } from '../cluster.ts';
import type { Problem } from '../problem.ts';
import { LOCAL_BACKUPS } from '../schema.ts';
import { withoutComments } from '../syntax.ts';
import type { Rule } from './rule.ts';

const ENDPOINT = ['spec', 'api', 'endpoint', 'host'] as const;

const endpointApart: Rule = {
  needs: ['network.podCidr', 'network.serviceCidr'],
  check: ({ api: { endpoint }, network }) => {
    if (endpoint === 'node-local') return [];
    return (['podCidr', 'serviceCidr'] as const)
      .filter((field) => contains(network[field], endpoint.host))
      .map((field) => ({
        path: ENDPOINT,
        message: `${endpoint.host} is inside ${field}, ${network[field]}`,
        hint: "The load balancer must be outside of the cluster's own networks.",
      }));
  },
};

const endpointIsNoHost: Rule = {
  needs: ['hosts.roles'],
  check: (cluster) => {
    const { endpoint } = cluster.api;
    if (endpoint === 'node-local') return [];
    const controlPlanes = cluster.hosts.filter((host) => host.roles.includes('control-plane'));
    const own = controlPlanes.find((host) => [host.address, host.privateAddress, host.name].includes(endpoint.host));
    if (own === undefined || controlPlanes.length < 2) return [];
    const problem: Problem = {
      path: ENDPOINT,
      message: `${endpoint.host} is one of the ${controlPlanes.length} control planes: when it is down, no node reaches the others`,
      hint: 'Use endpoint: node-local, or the address of a load balancer.',
      warning: 'ENDPOINT_SINGLE',
    };
    return [problem];
  },
};

/** Only a warning: localhost works on a single host, and where each node runs a custom load balancer. */
const endpointIsNotLocal: Rule = {
  needs: [],
  check: ({ api: { endpoint } }) =>
    endpoint !== 'node-local' && /(^|\.)localhost$/i.test(endpoint.host)
      ? [
          {
            path: ENDPOINT,
            message: `${endpoint.host} is a loopback address: nodes and kubectl reach the API only on machines where something listens on it`,
            hint: 'Use endpoint: node-local, or the address of a load balancer.',
            warning: 'ENDPOINT_LOCAL',
          },
        ]
      : [],
};

const uniqueMirrors: Rule = {
  needs: [],
  check: ({ runtime: { registryMirrors } }) =>
    registryMirrors.flatMap((mirror, i) => {
      const first = registryMirrors.findIndex((other) => other.registry === mirror.registry);
      if (first === i) return [];
      const path = ['spec', 'runtime', 'registryMirrors', i, 'registry'];
      return [
        {
          path,
          message: `${mirror.registry} has mirrors in registryMirrors[${first}] already`,
          hint: 'Put all endpoints of a registry in one entry.',
        },
      ];
    }),
};

/** Only a warning: some charts use registry-1.docker.io in their image names. */
const dockerHubName: Rule = {
  needs: ['runtime'],
  check: ({ runtime: { registryMirrors } }) => {
    const names = registryMirrors.map(({ registry }) => registry);
    const i = names.findIndex((name) => ['index.docker.io', 'registry-1.docker.io'].includes(name));
    if (i < 0 || names.includes('docker.io')) return [];
    return [
      {
        path: ['spec', 'runtime', 'registryMirrors', i, 'registry'],
        message: `mirrors of ${names[i]!} are not used for nginx or docker.io/library/nginx`,
        hint: 'Write docker.io, or an entry for each of the two.',
        warning: 'REGISTRY_MIRROR_NOT_HUB',
      },
    ];
  },
};

const bundleHasAll: Rule = {
  needs: ['artifacts'],
  check: ({ artifacts: { source, overrides } }) => {
    const [name] = Object.keys(overrides);
    if (name === undefined || typeof source !== 'object' || !('bundle' in source)) return [];
    return [
      {
        path: ['spec', 'artifacts', 'overrides', name],
        message: 'with a bundle, everything comes from the bundle',
        hint: 'Set the source when you create the bundle: slipway bundle create reads it from the cluster file.',
      },
    ];
  },
};

/**
 * Whether the mirror uses unencrypted HTTP over the network. Loopback traffic (tunnels, local mirrors) cannot be tampered with in transit.
 */
function isOpen(mirror: string): boolean {
  const { protocol, hostname } = new URL(mirror);
  const address = hostname.replace(/^\[|\]$/g, '');
  return protocol === 'http:' && address !== 'localhost' && !((isIPv4(address) || isIPv6(address)) && rangeOf(address) === 'loopback');
}

/** Directories that are deleted when Slipway uninstalls from a host, which is the usual step before a restore. */
const UNINSTALLED = /^\/(opt\/slipway|etc\/(slipway|kubernetes|etcd)|var\/lib\/(slipway|etcd|kubelet|(slipway-)?containerd))(\/|$)/;

const backupsSurviveReset: Rule = {
  needs: ['backup'],
  check: ({ backup }) =>
    (backup?.to ?? []).flatMap((place, i): Problem[] =>
      typeof place === 'string' && UNINSTALLED.test(place)
        ? [
            {
              path: ['spec', 'backup', 'to', i],
              message: `${place} is inside a directory that slipway reset and slipway remove delete`,
              hint: `Name another one, such as ${LOCAL_BACKUPS}, and move the backups there.`,
            },
          ]
        : [],
    ),
};

/** The mirrors of release files, each with its path in the cluster file. */
const mirrorsIn = ({
  source,
  overrides,
}: ArtifactsConfig): { path: string[]; mirror: string; user?: string | undefined; insecure?: boolean }[] =>
  [
    { path: ['source'], origin: source },
    ...Object.entries(overrides).map(([name, origin]) => ({ path: ['overrides', name], origin })),
  ].flatMap(({ path, origin }) =>
    typeof origin === 'object' && 'mirror' in origin ? [{ ...origin, path: ['spec', 'artifacts', ...path] }] : [],
  );

const mirrorsEncrypted: Rule = {
  needs: ['artifacts'],
  check: ({ artifacts }) =>
    mirrorsIn(artifacts).flatMap(({ path, mirror, user, insecure }): Problem[] => {
      if (!isOpen(mirror)) return [];
      const problem = {
        path: [...path, 'mirror'],
        message: `${mirror} is not encrypted: an attacker on the network path can change the programs that hosts run as root${user === undefined ? '' : ', and read the password'}`,
      };
      return insecure
        ? [
            {
              ...problem,
              hint: 'Keep cluster.lock in version control: the artifacts that it pins cannot be tampered with.',
              warning: 'MIRROR_INSECURE',
            },
          ]
        : [{ ...problem, hint: 'Use https; or, on a network that you trust, add insecure: true.' }];
    }),
};

const oneMirrorLogin: Rule = {
  needs: ['artifacts'],
  check: ({ artifacts }) => {
    const [first, ...others] = mirrorsIn(artifacts).filter(({ user }) => user !== undefined);
    return others
      .filter(({ mirror }) => new URL(mirror).origin !== new URL(first!.mirror).origin)
      .map(({ path, mirror }) => ({
        path: [...path, 'user'],
        message: `${mirror} would be sent the password of ${first!.mirror}`,
        hint: 'There is one SLIPWAY_MIRROR_PASSWORD: mirrors with a user must be on one server.',
      }));
  },
};

const registryMirrorsEncrypted: Rule = {
  needs: ['runtime'],
  check: ({ runtime: { registryMirrors } }) =>
    registryMirrors.flatMap(({ registry, endpoints }, i) =>
      endpoints.flatMap((endpoint, j): Problem[] => {
        if (!isOpen(endpoint)) return [];
        const path = ['spec', 'runtime', 'registryMirrors', i, 'endpoints', j];
        const message = `${endpoint} is not encrypted: an attacker on the network path can change images of ${registry}, and read the pull secrets for it`;
        return [{ path, message, hint: 'Use https, unless you trust that network.', warning: 'REGISTRY_MIRROR_INSECURE' }];
      }),
    ),
};

const COREDNS = ['spec', 'addons', 'coredns'] as const;

const corefileIsExclusive: Rule = {
  needs: ['addons.coredns'],
  check: ({ addons: { coredns } }) => {
    if (typeof coredns === 'boolean' || coredns.corefile === undefined) return [];
    const beside = [
      ...(Object.keys(coredns.stubDomains).length > 0 ? ['stubDomains'] : []),
      ...(coredns.forwarders.length > 0 ? ['forwarders'] : []),
    ];
    return beside.map((field) => ({
      path: [...COREDNS, field],
      message: 'cannot be combined with corefile, which is the whole configuration',
      hint: 'Write it into the Corefile, or remove corefile.',
    }));
  },
};

const within = (inner: string, outer: string): boolean => inner === outer || inner.endsWith(`.${outer}`);

/**
 * Checked only if every kubernetes directive lists its zones. One without zones inherits its server block's (coredns, plugin/kubernetes).
 */
const corefileHasDomain: Rule = {
  needs: ['addons.coredns', 'network.clusterDomain'],
  check: ({ addons: { coredns }, network: { clusterDomain } }) => {
    const text = typeof coredns === 'boolean' || typeof coredns.corefile !== 'string' ? '' : withoutComments(coredns.corefile);
    const directives = [...text.matchAll(/^[ \t]*kubernetes\b([^{\n]*)/gm)].map(([, zones]) => zones!.match(/[^\s"]+/g) ?? ['.']);
    const zones = directives.flat().map((zone) => zone.toLowerCase().replace(/\.$/, ''));
    const isOpen = /\{\$|^\s*(import|rewrite)\b/m.test(text);
    if (isOpen || zones.length === 0 || zones.some((zone) => zone === '' || within(clusterDomain, zone))) return [];
    return [
      {
        path: [...COREDNS, 'corefile'],
        message: `the Corefile serves Services in ${zones[0]!}, but pods look them up in ${clusterDomain}`,
        hint: `Write kubernetes ${clusterDomain} there.`,
      },
    ];
  },
};

const stubDomainsApart: Rule = {
  needs: ['addons.coredns', 'network.clusterDomain'],
  check: ({ addons: { coredns }, network: { clusterDomain } }) => {
    if (typeof coredns === 'boolean') return [];
    return Object.keys(coredns.stubDomains)
      .filter((domain) => within(domain, clusterDomain) || within(clusterDomain, domain))
      .map((domain) => ({
        path: [...COREDNS, 'stubDomains', domain],
        atKey: true,
        message: `pods would query these name servers for Services too, whose domain is ${clusterDomain}`,
        hint: 'Use a domain that is neither inside it nor a parent of it.',
      }));
  },
};

const noForwardingLoop: Rule = {
  needs: ['addons.coredns', 'network.serviceCidr'],
  check: ({ addons: { coredns }, network }) => {
    if (typeof coredns === 'boolean') return [];
    const own = dnsAddressIn(network.serviceCidr);
    const lists = [
      { path: ['forwarders'], servers: coredns.forwarders },
      ...Object.entries(coredns.stubDomains).map(([domain, servers]) => ({ path: ['stubDomains', domain], servers })),
    ];
    const problem = { message: `${own} is CoreDNS itself, which would cause a forwarding loop`, hint: 'Name another name server.' };
    return lists.flatMap(({ path, servers }) =>
      servers.flatMap((server, i) => (server.split(':')[0] === own ? [{ ...problem, path: [...COREDNS, ...path, i] }] : [])),
    );
  },
};

export const serviceRules: readonly Rule[] = [
  endpointApart,
  endpointIsNoHost,
  endpointIsNotLocal,
  uniqueMirrors,
  dockerHubName,
  bundleHasAll,
  mirrorsEncrypted,
  oneMirrorLogin,
  registryMirrorsEncrypted,
  corefileIsExclusive,
  corefileHasDomain,
  stubDomainsApart,
  noForwardingLoop,
  backupsSurviveReset,
];
