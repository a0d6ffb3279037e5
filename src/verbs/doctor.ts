import { LOCAL_ETCDCTL } from '../components/etcd.ts';
import { asFarAsKnown, declarations, unitsIn } from '../components/declare.ts';
import { isControlPlane, isEtcdMember, KUBECTL } from '../components/topology.ts';
import type { Host } from '../config/cluster.ts';
import { isSlipwayError, messageOf, SlipwayErrors, type SlipwayError } from '../base/errors.ts';
import { sh } from '../base/quote.ts';
import { parseProbes, probeScript } from '../checks/verify/probe.ts';
import type { Gathered } from '../engine/pipeline.ts';
import type { Context } from '../phases/context/context.ts';
import { hostsToRead, ownedUnits } from '../phases/context/gather.ts';
import { outputTimesOf } from '../view/nodes.ts';
import type { OpenCluster } from './open/cluster.ts';
import { everythingOf } from './status.ts';

/** Seconds for each look at a host. */
const PATIENCE = 30;
/** Each host sends about a megabyte, and all share the link to this machine and have the same time for it. */
const AT_ONCE = 16;

/** By file name: a text, or data for a file of JSON. */
export type Files = Record<string, string | object>;

export interface Examined {
  /** Host by host, as they answer; further ones are asked as these are taken. Fails when the run is stopped. */
  files: AsyncIterable<Files>;
  /** Why no host could be read. */
  problem?: SlipwayError;
}

/**
 * What somebody who helps from afar asks for. Nothing is changed; of a host that cannot be read there is the reason, and what it tells nevertheless. Secrets
 * that daemons may have logged are still in the texts: whoever writes them down redacts them.
 */
export async function examine(open: OpenCluster): Promise<Examined> {
  const gathered = await open.gather({ without: 'telling' }).catch((error: unknown) => {
    // That may be what somebody is to help with.
    if (!isSlipwayError(error) || error.category === 'aborted') throw error;
    return error;
  });
  if (isSlipwayError(gathered)) {
    const { needed } = hostsToRead(open.cluster, open.limit);
    return { files: together(needed, (host) => despite(open, { host, error: gathered })), problem: gathered };
  }
  return { files: allOf(open, gathered) };
}

async function* allOf(open: OpenCluster, gathered: Gathered<Context>): AsyncGenerator<Files> {
  const { context } = gathered;
  yield { 'status.json': everythingOf(gathered) };
  yield* together(context.cluster.hosts, (host) => filesOf(open, { context, host }));
}

/** In the order of their answers: a host that hangs takes one place, and keeps nobody waiting. */
async function* together(hosts: readonly Host[], ask: (host: Host) => Promise<Files>): AsyncGenerator<Files> {
  const left = [...hosts];
  const asked = new Map<Host, Promise<Files>>();
  while (left.length + asked.size > 0) {
    for (const host of left.splice(0, AT_ONCE - asked.size)) asked.set(host, ask(host));
    // Not a race for the files themselves: whoever has not answered yet would keep those of all winners.
    const first = await Promise.race([...asked].map(([host, files]) => files.then(() => host)));
    yield await asked.get(first)!;
    asked.delete(first);
  }
}

async function filesOf(open: OpenCluster, { context, host }: { context: Context; host: Host }): Promise<Files> {
  const facts = context.facts[host.name];
  if (facts === undefined) {
    const error = context.unread?.find((each) => each.host.name === host.name)?.error;
    return { ...(error && (await despite(open, { host, error }))), [`${host.name}/unread.txt`]: `${error?.message ?? ''}\n` };
  }
  const units = declarations(asFarAsKnown(context), host).flatMap(unitsIn);
  return { [`${host.name}/facts.json`]: facts, ...(await lookAt(open, { host, units })) };
}

/** A host that lets us in has logs, whatever kept it from telling its facts. */
async function despite(open: OpenCluster, { host, error }: { host: Host; error: SlipwayError }): Promise<Files> {
  const reasons = error instanceof SlipwayErrors ? error.errors : [error];
  return reasons.every(({ category }) => category === 'unreachable') ? {} : lookAt(open, { host, units: ownedUnits });
}

async function lookAt(open: OpenCluster, { host, units }: { host: Host; units: readonly string[] }): Promise<Files> {
  const looks = {
    // df comes last: it waits for ever for a volume whose server is gone, which the kernel's log tells of.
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
          // Many nodes take longer to describe than there is time: they come last.
          api: `s_k() { ${KUBECTL} --request-timeout=10s "$@"; }
s_k get --raw '/readyz?verbose'; s_k get nodes -o wide; s_k get pods -A -o wide; s_k get events -A | tail -n 500; s_k describe nodes`,
        }
      : {}),
  };
  const outputTimes = outputTimesOf(host, open.cluster.hosts.length);
  const told = await open
    .runner(host.name)
    .then((runner) => runner.run(probeScript(looks, PATIENCE), { timeoutMs: 2 * PATIENCE * 1000, outputTimes, signal: open.stop }))
    .then(({ stdout }) => parseProbes(stdout, Object.keys(looks)) ?? { unread: 'it ended early' })
    .catch((error: unknown) => ({ unread: messageOf(error) }));
  open.stop.throwIfAborted();
  return Object.fromEntries(Object.entries(told).map(([name, text]) => [`${host.name}/${name}.txt`, `${text}\n`]));
}
