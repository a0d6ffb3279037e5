import { once } from '../base/once.ts';
import { scriptOf } from '../base/scripts.ts';
import { BIN, isControlPlane, isServer } from '../components/topology.ts';
import type { Host } from '../config/cluster.ts';
import type { HostState } from '../engine/state.ts';
import type { Observed } from './observed.ts';
import { isVersion } from './version.ts';

/** The daemons that have the Kubernetes version. */
const DAEMONS = ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler', 'kubelet', 'kube-proxy'] as const;
/** The daemons that are versioned separately. */
export const COMPANIONS = ['etcd', 'containerd', 'flanneld'] as const;
type Daemon = (typeof DAEMONS)[number] | (typeof COMPANIONS)[number];

/**
 * The flags that hold the immutable settings of a cluster or etcd member, and the kube-proxy mode, each with the daemons to read it from.
 * On other daemons a flag of the same name means something else.
 */
const SOURCES = {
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
export type ReportedFlag = keyof typeof SOURCES;

/**
 * Prints `runs DAEMON VERSION` for each running or installed daemon, and `flag DAEMON NAME=VALUE` for the flags that it was started with. A
 * running process is read from /proc, so later changes to files do not affect the result.
 */
export const RUNNING_PROBE = {
  name: 'running',
  script: scriptOf('view/running', { DAEMONS: [...DAEMONS, ...COMPANIONS], FLAGS: Object.keys(SOURCES).join('|'), BIN }),
};

/** The versions and settings of a host's daemons. */
export interface Running {
  versions: Readonly<Partial<Record<Daemon, string>>>;
  flags: Readonly<Partial<Record<ReportedFlag, string>>>;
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
const FLAGS = Object.entries(SOURCES).map(([flag, daemons]) => new RegExp(`^flag (?:${daemons.join('|')}) (${flag})=([\\w.:/-]{1,300})$`));
const ENDPOINT = /^endpoint ([\w.-]{1,253})(?::(\d{1,5}))?$/;
const DOMAIN = /^domain ([\w.-]{1,253})$/;
const BACKEND = /^backend ([\w-]{1,20})(?: (\d{1,5}))?$/;
const API_AGE = /^api-age (\d{1,10})$/;

/** Parses the probe's output. Malformed lines are ignored. */
const read = once(({ probes }: HostState): Running => {
  const lines = (probes[RUNNING_PROBE.name] ?? '').split('\n');
  const found = (form: RegExp): [string, string][] =>
    lines.flatMap((line) => {
      const [, key, value] = form.exec(line) ?? [];
      return key === undefined ? [] : [[key, value!] as [string, string]];
    });
  const first = (form: RegExp): (string | undefined)[] => found(form)[0] ?? [];
  const number = (text: string | undefined): number | undefined => (text === undefined ? undefined : Number(text));
  const [[endpoint, port], [domain], [backend, mtu], [apiAge]] = [first(ENDPOINT), first(DOMAIN), first(BACKEND), first(API_AGE)];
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

/** The hosts whose report counts, for daemons that not all hosts have. Control planes always have the etcd artifact, for etcdctl. */
const HOSTS_OF: Readonly<Partial<Record<Daemon, (host: Host) => boolean>>> = {
  'kube-apiserver': isControlPlane,
  'kube-controller-manager': isControlPlane,
  'kube-scheduler': isControlPlane,
  etcd: isServer,
};

/** The version of a daemon on each host that reported one and has the daemon by its roles. */
export const versionsOf = ({ cluster, states }: Observed, daemon: Daemon): { host: string; version: string }[] =>
  cluster.hosts.filter(HOSTS_OF[daemon] ?? (() => true)).flatMap(({ name }) => {
    const version = runningOn({ states }, name).versions[daemon];
    return version === undefined ? [] : [{ host: name, version }];
  });
