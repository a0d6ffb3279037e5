import { once } from '../base/once.ts';
import { scriptOf } from '../base/scripts.ts';
import { BIN, isControlPlane, isServer } from '../components/topology.ts';
import type { Host } from '../config/cluster.ts';
import type { HostState } from '../engine/state.ts';
import type { Observed } from './observed.ts';
import { isVersion } from './version.ts';

/** The daemons whose version is Kubernetes' own. */
const DAEMONS = ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler', 'kubelet', 'kube-proxy'] as const;
/** Those that have versions of their own. */
export const COMPANIONS = ['etcd', 'containerd', 'flanneld'] as const;
type Daemon = (typeof DAEMONS)[number] | (typeof COMPANIONS)[number];

/** What is fixed for the life of a cluster, or of a member of etcd, stands in these flags of these daemons, and so does the mode of kube-proxy. Another's flag of that name means something else. */
const TOLD = {
  'cluster-cidr': ['kube-controller-manager'],
  'node-cidr-mask-size': ['kube-controller-manager'],
  'service-cluster-ip-range': ['kube-apiserver', 'kube-controller-manager'],
  'service-account-issuer': ['kube-apiserver'],
  'data-dir': ['etcd'],
  'kube-subnet-mgr': ['flanneld'],
  'etcd-prefix': ['flanneld'],
  'initial-advertise-peer-urls': ['etcd'],
  'proxy-mode': ['kube-proxy'],
} satisfies Record<string, Daemon[]>;
export type ToldFlag = keyof typeof TOLD;

/**
 * Prints `runs DAEMON VERSION` for what runs on the host, or is there to be started, and `flag DAEMON NAME=VALUE` as it was started with. A process
 * says it of itself: /proc has its program and its command line, whatever files were changed since.
 */
export const RUNNING_PROBE = {
  name: 'running',
  script: scriptOf('view/running', { DAEMONS: [...DAEMONS, ...COMPANIONS], FLAGS: Object.keys(TOLD).join('|'), BIN }),
};

/** What the daemons of a host say of themselves. */
export interface Running {
  versions: Readonly<Partial<Record<Daemon, string>>>;
  flags: Readonly<Partial<Record<ToldFlag, string>>>;
  /** The name or address at which its kubelet reaches the API. */
  endpoint?: string | undefined;
  endpointPort?: number | undefined;
  /** The cluster domain in its kubelet's file. */
  domain?: string | undefined;
  /** The backend in the file of its flanneld. */
  backend?: string | undefined;
  /** The MTU in that file, in bytes; undefined: it has none. */
  mtu?: number | undefined;
  /** Seconds since its API server was started; undefined: none runs. */
  apiAge?: number | undefined;
}

const VERSION = new RegExp(`^runs (${[...DAEMONS, ...COMPANIONS].join('|')}) (\\d+\\.\\d+\\.\\d[0-9A-Za-z.+-]*)$`);
const FLAGS = Object.entries(TOLD).map(([flag, daemons]) => new RegExp(`^flag (?:${daemons.join('|')}) (${flag})=([\\w.:/-]{1,300})$`));
const ENDPOINT = /^endpoint ([\w.-]{1,253})(?::(\d{1,5}))?$/;
const DOMAIN = /^domain ([\w.-]{1,253})$/;
const BACKEND = /^backend ([\w-]{1,20})(?: (\d{1,5}))?$/;
const API_AGE = /^api-age (\d{1,10})$/;

/** The inverse of the probe; a line of another form counts as not there. */
const read = once(({ probes }: HostState): Running => {
  const lines = (probes[RUNNING_PROBE.name] ?? '').split('\n');
  const found = (form: RegExp): [string, string][] =>
    lines.flatMap((line) => {
      const [, key, value] = form.exec(line) ?? [];
      return key === undefined ? [] : [[key, value!] as [string, string]];
    });
  const told = (form: RegExp): (string | undefined)[] => found(form)[0] ?? [];
  const number = (text: string | undefined): number | undefined => (text === undefined ? undefined : Number(text));
  const [[endpoint, port], [domain], [backend, mtu], [apiAge]] = [told(ENDPOINT), told(DOMAIN), told(BACKEND), told(API_AGE)];
  const versions = Object.fromEntries(found(VERSION).filter(([, version]) => isVersion(version)));
  return {
    versions,
    flags: Object.fromEntries(FLAGS.flatMap(found)),
    endpoint,
    endpointPort: number(port),
    domain,
    backend,
    mtu: number(mtu),
    apiAge: number(apiAge),
  };
});

export function runningOn({ states }: Pick<Observed, 'states'>, host: string): Running {
  const state = states[host];
  return state === undefined ? { versions: {}, flags: {} } : read(state);
}

/** Whose word counts for a daemon that not all hosts have. Control planes have an etcd in any case, for its etcdctl. */
const HOSTS_OF: Readonly<Partial<Record<Daemon, (host: Host) => boolean>>> = {
  'kube-apiserver': isControlPlane,
  'kube-controller-manager': isControlPlane,
  'kube-scheduler': isControlPlane,
  etcd: isServer,
};

/** The version of a daemon on each host that told one, and has it by its roles. */
export const versionsOf = ({ cluster, states }: Observed, daemon: Daemon): { host: string; version: string }[] =>
  cluster.hosts.filter(HOSTS_OF[daemon] ?? (() => true)).flatMap(({ name }) => {
    const version = runningOn({ states }, name).versions[daemon];
    return version === undefined ? [] : [{ host: name, version }];
  });
