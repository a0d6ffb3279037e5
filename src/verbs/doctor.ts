import { LOCAL_ETCDCTL } from '../components/etcd.ts';
import { asFarAsKnown, declarations } from '../components/declare.ts';
import { isControlPlane, isEtcdMember, KUBECTL } from '../components/topology.ts';
import type { Host } from '../config/cluster.ts';
import { messageOf } from '../base/errors.ts';
import { sh } from '../base/quote.ts';
import { parseProbes, probeScript } from '../checks/verify/probe.ts';
import type { Context } from '../phases/context/context.ts';
import type { OpenCluster } from './open/cluster.ts';
import { everythingOf } from './status.ts';

/** Seconds for each look at a host. */
const PATIENCE = 30;

/**
 * What somebody who helps from afar asks for, as texts by file name. Nothing is changed; of a host that cannot be read there is the reason. Secrets that
 * daemons may have logged are still in the texts: whoever writes them down redacts them.
 */
export async function examine(open: OpenCluster): Promise<Record<string, string>> {
  const gathered = await open.gather({ without: 'telling' });
  const { context } = gathered;
  const hosts = await Promise.all(context.cluster.hosts.map((host) => lookAt(open, { context, host })));
  return {
    'status.json': `${JSON.stringify(everythingOf(gathered), null, 2)}\n`,
    ...Object.fromEntries(hosts.flatMap((files) => Object.entries(files))),
  };
}

async function lookAt(open: OpenCluster, { context, host }: { context: Context; host: Host }): Promise<Record<string, string>> {
  const facts = context.facts[host.name];
  if (facts === undefined)
    return { [`${host.name}/unread.txt`]: `${context.unread?.find((each) => each.host.name === host.name)?.error.message ?? ''}\n` };
  const units = declarations(asFarAsKnown(context), host).flatMap(({ declaration: { unit } }) => (unit === undefined ? [] : [unit.name]));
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
          api: `s_k() { ${KUBECTL} --request-timeout=10s "$@"; }
s_k get --raw '/readyz?verbose'; s_k get nodes -o wide; s_k get pods -A -o wide; s_k describe nodes; s_k get events -A | tail -n 500`,
        }
      : {}),
  };
  const told = await open
    .runner(host.name)
    .then((runner) => runner.run(probeScript(looks, PATIENCE), { timeoutMs: 2 * PATIENCE * 1000, signal: open.stop }))
    .then(({ stdout }) => parseProbes(stdout, Object.keys(looks)) ?? { unread: 'it ended early' })
    .catch((error: unknown) => ({ unread: messageOf(error) }));
  open.stop.throwIfAborted();
  return Object.fromEntries([
    [`${host.name}/facts.json`, `${JSON.stringify(facts, null, 2)}\n`],
    ...Object.entries(told).map(([name, text]) => [`${host.name}/${name}.txt`, `${text}\n`]),
  ]) as Record<string, string>;
}
