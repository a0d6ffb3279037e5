import { componentVersions, type ComponentVersions } from '../artifacts/catalog.ts';
import { API_VERSION } from '../base/api-version.ts';
import type { Answer } from '../checks/verify/index.ts';
import { answersOf, type Asked } from '../checks/verify/run.ts';
import type { Cluster } from '../config/cluster.ts';
import type { Context } from '../phases/context/context.ts';
import { withInstalledSettings } from '../phases/context/as-installed.ts';
import { identityProblem } from '../checks/guards/identity.ts';
import type { OpenCluster } from './open/cluster.ts';

/** Checks that the cluster really works, as far as its hosts can be read. Throws only when it was interrupted. */
export async function verify(open: OpenCluster, options: Asked): Promise<VerifyReport> {
  const context = withInstalledSettings(await readAll(open));
  const known = { context, current: true, problem: identityProblem(context, { directory: open.state.directory }) };
  const answers = await answersOf(open, known, options);
  return reportOf(answers, {
    cluster: context.cluster,
    versions: context.versions,
    machines: machinesOf(context),
    time: new Date(context.now),
    ms: performance.now() - open.start,
  });
}

/** The first step of a read-only verb: reads all reachable hosts. */
export async function readAll({ emit, gather }: OpenCluster): Promise<Context> {
  emit({ code: 'stage', stage: 'gather' });
  return (await gather({ without: 'telling' })).context;
}

/** The machine-readable result of `slipway verify`; a documented contract. */
export interface VerifyReport {
  apiVersion: typeof API_VERSION;
  kind: 'VerifyReport';
  cluster: string;
  kubernetes: string;
  hosts: readonly string[];
  /** ISO 8601 in UTC. */
  time: string;
  seconds: number;
  /** Every check ran and none failed. There may be warnings. */
  ok: boolean;
  summary: { pass: number; warn: number; fail: number; untried: number };
  /** Hosts as they were read. */
  machines: readonly Machine[];
  checks: readonly Answer[];
}

interface Machine {
  name: string;
  address: string;
  roles: readonly string[];
  system: string;
  kernel: string;
  processors: number;
  /** Bytes. */
  memory: number;
  /** Digests of what was delivered, by `NAME/VERSION`. */
  programs: Readonly<Record<string, string>>;
}

function machinesOf({ cluster, facts, states }: Context): Machine[] {
  return cluster.hosts.flatMap(({ name, address, roles }) => {
    const known = facts[name];
    if (known === undefined) return [];
    const { os, kernel, cpus, memory } = known;
    const programs = states[name]?.artifacts ?? {};
    return [{ name, address, roles, system: os.prettyName, kernel, processors: cpus, memory: memory.total, programs }];
  });
}

/** The report of a verification that produced no results: a single failed check that gives the reason. */
export function unfinishedReport(cluster: Cluster, why: Pick<Answer, 'message' | 'evidence'>, began: Date): VerifyReport {
  return reportOf([{ id: 'finished', title: 'The verification completes', ok: 'fail', ...why }], {
    cluster,
    versions: componentVersions(cluster.kubernetes.version),
    machines: [],
    time: began,
    ms: Date.now() - began.getTime(),
  });
}

export function reportOf(
  checks: readonly Answer[],
  about: { cluster: Cluster; versions: ComponentVersions; machines: readonly Machine[]; time: Date; ms: number },
): VerifyReport {
  const number = (ok: Answer['ok']): number => checks.filter((check) => check.ok === ok).length;
  return {
    apiVersion: API_VERSION,
    kind: 'VerifyReport',
    cluster: about.cluster.name,
    kubernetes: about.versions.kubernetes,
    hosts: about.cluster.hosts.map(({ name }) => name),
    time: about.time.toISOString(),
    seconds: Math.round(about.ms / 10) / 100,
    ok: number('fail') + number('untried') === 0,
    summary: { pass: number('pass'), warn: number('warn'), fail: number('fail'), untried: number('untried') },
    machines: about.machines,
    checks,
  };
}
