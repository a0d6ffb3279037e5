import { DATA } from '../components/etcd.ts';
import { etcdMembers, servers } from '../components/topology.ts';
import type { Cluster } from '../config/cluster.ts';
import { VAR } from '../engine/state.ts';
import { hasData } from './members.ts';
import type { Observed } from './observed.ts';
import { runningOn, type Running, type ToldFlag } from './running.ts';

/** What a host says that a field is, as a cluster file would have it. */
interface Told {
  value: string;
  /** The flag or the file that has it, where it is one. */
  source?: string;
}

/** A field of the cluster file that cannot change while the cluster lives. */
export interface FixedField {
  field: string;
  wanted(cluster: Cluster): string;
  /** By the daemons of a host; undefined: it has none that knows. */
  told(running: Running, cluster: Cluster): Told | undefined;
  /** Why it cannot be changed, as the end of a sentence. */
  why: string;
  /** Nothing in etcd's data depends on it: a restore onto other hosts may change it. */
  ofHost?: true;
}

const ISSUER = 'service-account-issuer';

export const FIXED_FIELDS: readonly FixedField[] = [
  {
    field: 'network.podCidr',
    wanted: ({ network }) => network.podCidr,
    told: (running) => byFlag(running, 'cluster-cidr'),
    why: 'every node has a subnet from it',
  },
  {
    field: 'network.nodeCidrMaskSize',
    wanted: ({ network }) => String(network.nodeCidrMaskSize),
    told: (running) => byFlag(running, 'node-cidr-mask-size'),
    why: 'every node has a subnet of that size',
  },
  {
    field: 'network.serviceCidr',
    wanted: ({ network }) => network.serviceCidr,
    told: (running) => byFlag(running, 'service-cluster-ip-range'),
    why: 'every Service has an address of it',
  },
  {
    field: 'network.clusterDomain',
    wanted: ({ network }) => network.clusterDomain,
    told: domainOf,
    why: 'every Service DNS name contains it',
  },
  {
    field: `components.kube-apiserver.args.${ISSUER}`,
    wanted: (cluster) => ownOrDefault(ownIssuer(cluster), cluster.network.clusterDomain),
    told: (running, cluster) => {
      const issuer = running.flags[ISSUER];
      const domain = domainOf(running, cluster)?.value ?? cluster.network.clusterDomain;
      return issuer === undefined ? undefined : { value: ownOrDefault(issuer, domain) };
    },
    why: 'every token has it',
  },
  {
    field: 'components.etcd.args.data-dir',
    wanted: () => DATA,
    told: (running) => byFlag(running, 'data-dir'),
    why: 'an etcd member cannot run without its data',
    ofHost: true,
  },
  {
    field: 'network.flannel.store',
    wanted: ({ network }) => network.flannel.store,
    told: (running) => byFlag(running, 'kube-subnet-mgr', 'kubernetes') ?? byFlag(running, 'etcd-prefix', 'etcd'),
    why: 'nodes whose leases move to another store get different subnets for their pods',
  },
];

/** `means`: the field's value where the flag is there at all. Default: the flag's. */
function byFlag({ flags }: Running, flag: ToldFlag, means?: string): Told | undefined {
  const value = flags[flag];
  return value === undefined ? undefined : { value: means ?? value, source: `--${flag}` };
}

const issuerOf = (domain: string): string => `https://kubernetes.default.svc.${domain}`;

const ownIssuer = ({ components }: Cluster): string | undefined => components['kube-apiserver']?.args[ISSUER];

/** Ours follows from the domain: another domain is one change, not two. */
const ownOrDefault = (issuer: string | undefined, domain: string): string =>
  issuer === undefined || issuer === issuerOf(domain) ? 'the default' : issuer;

/** Only control planes are asked. Their kubelet's file may have been edited: it counts where the issuer is not ours. */
function domainOf({ flags: { [ISSUER]: issuer }, domain }: Running, cluster: Cluster): Told | undefined {
  if (issuer === undefined) return undefined;
  if (issuer.startsWith(issuerOf('')) && issuer !== ownIssuer(cluster)) return { value: issuer.slice(issuerOf('').length) };
  return domain === undefined ? undefined : { value: domain };
}

/** Where a member of etcd keeps what its data were made with: control planes may lose their units, or their disks, while the cluster lives on in them. */
export const MADE_WITH = `${VAR}/made-with`;

export const MADE_WITH_PROBE = { name: 'made-with', script: `[ ! -e ${MADE_WITH} ] || cat ${MADE_WITH}` };

/** The text of that file: a line `FIELD=VALUE` for each. */
export const madeWithText = (observed: Observed): string =>
  Object.entries(fixedValues(observed))
    .map(([field, value]) => `${field}=${value}\n`)
    .join('');

const LINE = /^([\w.-]+)=([\w .:/-]{1,300})$/;

/** A line of another form counts as not there. */
function recorded({ states }: Observed, host: string, field: string): Told | undefined {
  const lines = (states[host]?.probes[MADE_WITH_PROBE.name] ?? '').split('\n');
  const [, , value] = lines.map((line) => LINE.exec(line)).find((match) => match?.[1] === field) ?? [];
  return value === undefined ? undefined : { value, source: MADE_WITH };
}

export interface Witness extends Told {
  host: string;
}

/**
 * Who tells what the cluster was made with: the daemons of control planes and members of etcd, and where none of them does, the records of members that
 * have data. No worker: one that lied would have every run refused, and its word kept in backups.
 */
export function witnessesOf(observed: Observed, { field, told }: FixedField): Witness[] {
  const { cluster } = observed;
  const from = (host: string, said: Told | undefined): Witness[] => (said ? [{ ...said, host }] : []);
  const daemons = servers(cluster).flatMap(({ name }) => from(name, told(runningOn(observed, name), cluster)));
  if (daemons.length > 0) return daemons;
  return etcdMembers(cluster)
    .filter((host) => hasData(observed, host))
    .flatMap(({ name }) => from(name, recorded(observed, name, field)));
}

/** By field, as a cluster file has them. */
export type Values = Record<string, string>;

const IN_DATA = FIXED_FIELDS.filter(({ ofHost }) => !ofHost);

export const valuesIn = (cluster: Cluster): Values => Object.fromEntries(IN_DATA.map(({ field, wanted }) => [field, wanted(cluster)]));

/** What the cluster was made with. The file counts only where no host tells: it may have an edit that apply refuses. */
export const fixedValues = (observed: Observed): Values =>
  Object.fromEntries(IN_DATA.map((one) => [one.field, witnessesOf(observed, one)[0]?.value ?? one.wanted(observed.cluster)]));
