import { DATA } from '../components/etcd.ts';
import { etcdMembers, servers } from '../components/topology.ts';
import type { Cluster } from '../config/cluster.ts';
import { UNRECORDED_PROVIDERS } from '../config/providers.ts';
import { VAR } from '../engine/state.ts';
import { installedProviders } from './installed-providers.ts';
import { hasData } from './members.ts';
import type { Observed } from './observed.ts';
import { runningOn, type Running, type ReportedFlag } from './running.ts';

/** A field's value as a host reports it, in the form of the cluster file. */
interface ReportedValue {
  value: string;
  /** The flag or file that the value comes from, if any. */
  source?: string;
}

/** A field of the cluster file that is immutable after installation. */
export interface FixedField {
  field: string;
  wanted(cluster: Cluster): string;
  /** The value according to a host's daemons. Undefined if none of them has it. */
  told(running: Running, cluster: Cluster): ReportedValue | undefined;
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

/** `means`: the field's value whenever the flag is present. Default: the flag's value. */
function byFlag({ flags }: Running, flag: ReportedFlag, means?: string): ReportedValue | undefined {
  const value = flags[flag];
  return value === undefined ? undefined : { value: means ?? value, source: `--${flag}` };
}

const issuerOf = (domain: string): string => `https://kubernetes.default.svc.${domain}`;

const ownIssuer = ({ components }: Cluster): string | undefined => components['kube-apiserver']?.args[ISSUER];

/** The default issuer is derived from the domain, so a changed domain is reported as one change, not two. */
const ownOrDefault = (issuer: string | undefined, domain: string): string =>
  issuer === undefined || issuer === issuerOf(domain) ? 'the default' : issuer;

/** Only control planes report the domain. Their kubelet's file may have been edited, so it is used only if the issuer is custom. */
function domainOf({ flags: { [ISSUER]: issuer }, domain }: Running, cluster: Cluster): ReportedValue | undefined {
  if (issuer === undefined) return undefined;
  if (issuer.startsWith(issuerOf('')) && issuer !== ownIssuer(cluster)) return { value: issuer.slice(issuerOf('').length) };
  return domain === undefined ? undefined : { value: domain };
}

/**
 * The file in which an etcd member records the immutable values of its data. The cluster survives in that data even if the control planes
 * lose their units or disks.
 */
export const MADE_WITH = `${VAR}/made-with`;

export const MADE_WITH_PROBE = { name: 'made-with', script: `[ ! -e ${MADE_WITH} ] || cat ${MADE_WITH}` };

/** The content of that file: one `FIELD=VALUE` line per field. */
export const madeWithText = (observed: Observed): string =>
  Object.entries(fixedValues(observed))
    .map(([field, value]) => `${field}=${value}\n`)
    .join('');

const LINE = /^([\w.-]+)=([\w .:/-]{1,300})$/;

/** Malformed lines are ignored. */
function recorded({ states }: Observed, host: string, field: string): ReportedValue | undefined {
  const lines = (states[host]?.probes[MADE_WITH_PROBE.name] ?? '').split('\n');
  const [, , value] = lines.map((line) => LINE.exec(line)).find((match) => match?.[1] === field) ?? [];
  return value === undefined ? undefined : { value, source: MADE_WITH };
}

export interface Witness extends ReportedValue {
  host: string;
}

/**
 * The sources of a field's installed value: the daemons of control planes and etcd members or, if none reports it, the records of members
 * that have data. Workers are not trusted: a false value would block every run, and be stored in backups.
 */
export function fixedFieldSources(observed: Observed, { field, told }: FixedField): Witness[] {
  const { cluster } = observed;
  const from = (host: string, said: ReportedValue | undefined): Witness[] => (said ? [{ ...said, host }] : []);
  const daemons = servers(cluster).flatMap(({ name }) => from(name, told(runningOn(observed, name), cluster)));
  if (daemons.length > 0) return daemons;
  return etcdMembers(cluster)
    .filter((host) => hasData(observed, host))
    .flatMap(({ name }) => from(name, recorded(observed, name, field)));
}

/** Values by field, in the form of the cluster file. */
export type Values = Record<string, string>;

const IN_DATA = FIXED_FIELDS.filter(({ ofHost }) => !ofHost);

const PROVIDER = 'network.provider';

/** Defaults that are omitted from recorded values. */
export const IMPLIED_VALUES: Values = { [PROVIDER]: UNRECORDED_PROVIDERS.network };

export const valuesIn = (cluster: Cluster): Values => ({
  ...Object.fromEntries(IN_DATA.map(({ field, wanted }) => [field, wanted(cluster)])),
  [PROVIDER]: cluster.network.provider,
});

/** The values that the cluster was installed with. The cluster file is only a fallback, because it may have an edit that apply refuses. */
export function fixedValues(observed: Observed): Values {
  const { cluster } = observed;
  const provider = servers(cluster).flatMap((host) => installedProviders(observed, host)?.network ?? [])[0] ?? cluster.network.provider;
  return {
    ...Object.fromEntries(IN_DATA.map((one) => [one.field, fixedFieldSources(observed, one)[0]?.value ?? one.wanted(cluster)])),
    ...(provider === IMPLIED_VALUES[PROVIDER] ? {} : { [PROVIDER]: provider }),
  };
}
