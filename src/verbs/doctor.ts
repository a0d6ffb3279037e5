import { LOCAL_ETCDCTL } from '../components/etcd.ts';
import { withKnownHosts, declarations, unitsIn } from '../components/declare.ts';
import { isControlPlane, isEtcdMember, KUBECTL } from '../components/topology.ts';
import type { Host } from '../config/cluster.ts';
import { isSlipwayError, messageOf, SlipwayErrors, type SlipwayError } from '../base/errors.ts';
import { sh } from '../base/quote.ts';
import { parseProbes, probeScript } from '../checks/verify/probe.ts';
import type { Gathered } from '../engine/pipeline.ts';
import type { Context } from '../phases/context/context.ts';
import { hostsToRead, ownedUnits } from '../phases/context/gather.ts';
import { setupOf } from '../providers/index.ts';
import { outputTimesOf } from '../view/nodes.ts';
import type { OpenCluster } from './open/cluster.ts';
import { gatheredStatus } from './status.ts';

/** The timeout of each probe on a host, in seconds. */
const SECONDS = 30;
/** Each host sends about a megabyte within a fixed timeout, and all share the link to this machine. */
const AT_ONCE = 16;

/** By file name: text, or data to write as JSON. */
export type Files = Record<string, string | object>;

export interface Examined {
  /** The files of each host, as it responds. More hosts are queried as these are consumed. Throws if the run is interrupted. */
  files: AsyncIterable<Files>;
  /** Why no host could be read. */
  problem?: SlipwayError;
}

/**
 * Collects diagnostics for remote support, and changes nothing. For a host that cannot be read, it includes the error and any logs that are
 * still available. The texts may contain secrets that daemons logged: the caller must redact them before writing.
 */
export async function examine(open: OpenCluster): Promise<Examined> {
  const gathered = await open.gather({ without: 'telling' }).catch((error: unknown) => {
    // This failure may be the problem that needs diagnosing.
    if (!isSlipwayError(error) || error.category === 'aborted') throw error;
    return error;
  });
  if (isSlipwayError(gathered)) {
    const { needed } = hostsToRead(open.cluster, open.limit);
    return { files: together(needed, (host) => logsOfUnreadHost(open, { host, error: gathered })), problem: gathered };
  }
  return { files: allOf(open, gathered) };
}

async function* allOf(open: OpenCluster, gathered: Gathered<Context>): AsyncGenerator<Files> {
  const { context } = gathered;
  yield { 'status.json': gatheredStatus(gathered) };
  yield* together(context.cluster.hosts, (host) => filesOf(open, { context, host }));
}

/** Yields in order of completion, so a host that hangs occupies one slot and does not block the others. */
async function* together(hosts: readonly Host[], ask: (host: Host) => Promise<Files>): AsyncGenerator<Files> {
  const left = [...hosts];
  const asked = new Map<Host, Promise<Files>>();
  while (left.length + asked.size > 0) {
    for (const host of left.splice(0, AT_ONCE - asked.size)) asked.set(host, ask(host));
    // Races for the host, not its files: a pending promise would otherwise keep the files of every earlier winner in memory.
    const first = await Promise.race([...asked].map(([host, files]) => files.then(() => host)));
    yield await asked.get(first)!;
    asked.delete(first);
  }
}

async function filesOf(open: OpenCluster, { context, host }: { context: Context; host: Host }): Promise<Files> {
  const facts = context.facts[host.name];
  if (facts === undefined) {
    const error = context.unread?.find((each) => each.host.name === host.name)?.error;
    return { ...(error && (await logsOfUnreadHost(open, { host, error }))), [`${host.name}/unread.txt`]: `${error?.message ?? ''}\n` };
  }
  const units = declarations(withKnownHosts(context), host).flatMap(unitsIn);
  return { [`${host.name}/facts.json`]: facts, ...(await collectDiagnostics(open, { host, units })) };
}

/** Collects the logs of a host that is reachable, even though its facts could not be read. */
async function logsOfUnreadHost(open: OpenCluster, { host, error }: { host: Host; error: SlipwayError }): Promise<Files> {
  const reasons = error instanceof SlipwayErrors ? error.errors : [error];
  return reasons.every(({ category }) => category === 'unreachable')
    ? {}
    : collectDiagnostics(open, { host, units: ownedUnits(setupOf(open.cluster)) });
}

async function collectDiagnostics(open: OpenCluster, { host, units }: { host: Host; units: readonly string[] }): Promise<Files> {
  const probes = {
    // df comes last: it hangs on a volume whose server is gone, which the kernel log shows.
    host: 'uname -a; cat /etc/os-release; timedatectl; uptime; free -m; swapon --show; journalctl --no-pager -k -n 300; df -lhT; df -li',
    network:
      'cat /etc/resolv.conf; ip address; ip route show table all; ss -lntup; iptables-save | head -n 3000; nft list ruleset | head -n 3000',
    units: sh`systemctl --no-pager --lines=0 status ${units}; systemctl --no-pager --failed`,
    log: `journalctl --no-pager -o short-iso -n 3000 ${units.map((unit) => sh`-u ${unit}`).join(' ')}`,
    ...(isEtcdMember(host)
      ? { etcd: `for s_what in status health; do ${LOCAL_ETCDCTL} endpoint $s_what -w json; done; ${LOCAL_ETCDCTL} member list` }
      : {}),
    ...(isControlPlane(host)
      ? {
          // Describing many nodes can exceed the timeout, so it comes last.
          api: `s_k() { ${KUBECTL} --request-timeout=10s "$@"; }
s_k get --raw '/readyz?verbose'; s_k get nodes -o wide; s_k get pods -A -o wide; s_k get events -A | tail -n 500; s_k describe nodes`,
        }
      : {}),
  };
  const outputTimes = outputTimesOf(host, open.cluster.hosts.length);
  const outputs = await open
    .runner(host.name)
    .then((runner) => runner.run(probeScript(probes, SECONDS), { timeoutMs: 2 * SECONDS * 1000, outputTimes, signal: open.stop }))
    .then(({ stdout }) => parseProbes(stdout, Object.keys(probes)) ?? { unread: 'it ended early' })
    .catch((error: unknown) => ({ unread: messageOf(error) }));
  open.stop.throwIfAborted();
  return Object.fromEntries(Object.entries(outputs).map(([name, text]) => [`${host.name}/${name}.txt`, `${text}\n`]));
}
