import { SlipwayError } from '../../base/errors.ts';
import { groupBy } from '../../base/group.ts';
import { sh } from '../../base/quote.ts';
import { hide } from '../../base/secrets.ts';
import { list } from '../../base/words.ts';
import { STATE_COPIES } from '../../components/backup.ts';
import { withKnownHosts, declarations } from '../../components/declare.ts';
import { isControlPlane, servers } from '../../components/topology.ts';
import type { Host } from '../../config/cluster.ts';
import type { Context } from '../../phases/context/context.ts';
import { everyHost } from '../../phases/context/gather.ts';
import { describeCluster, identityOf, stagesOn } from '../../phases/context/identity.ts';
import type { HostCopy } from '../../pki/host-copies.ts';
import { recoveredFiles } from '../../pki/recovery.ts';
import { stateChangedError } from '../../pki/state-files.ts';
import type { OpenCluster } from '../open/cluster.ts';
import { KNOWN, namesIn } from '../state-copies.ts';
import { adoptCertificates } from './adopt-certificates.ts';

/**
 * Fills an empty state directory from the control planes and etcd members that respond. Workers are not trusted with any of it. Throws
 * NOT_INSTALLED (usage), CLUSTER_FOREIGN (refused), and as recoveredFiles.
 */
export async function importKeys(open: OpenCluster): Promise<void> {
  const { state, cluster } = open;
  const { context } = await open.gather({ without: 'telling' });
  const hosts = installedServers(context);
  const id = clusterIdOf(context, hosts);
  const copies = await everyHost(hosts, (host) => copiesOn(open, context, host));
  const files = recoveredFiles({
    copies: groupBy(copies.flat(), ({ ref }) => ref),
    cluster: cluster.name,
    id,
    stages: Math.max(...hosts.map((host) => stagesOn(context, host))),
    now: context.now,
  });
  const pushed = [...new Set((await everyHost(hosts, (host) => stateCopiesOn(open, host))).flat())];
  if (pushed.length > 0) {
    // Hosts accept a new copy only from a state directory that knows the one they have.
    files.set(KNOWN, Buffer.from(`${pushed.join('\n')}\n`));
    open.emit({
      code: 'warning',
      message: 'the control planes have an encrypted copy of the state directory, which a recovery makes obsolete',
      hint: 'if you have its key or passphrase, use slipway state pull instead: it changes nothing in the cluster',
    });
  }
  if ((await state.lock()).changed) throw stateChangedError(state.directory);
  await state.putBack(files);
  await adoptCertificates(open, withKnownHosts({ ...context, inventory: state.inventory() }));
}

function installedServers({ cluster, facts, unread = [] }: Context): Host[] {
  const hosts = servers(cluster).filter(({ name }) => facts[name]?.cluster !== undefined);
  if (hosts.some(isControlPlane)) return hosts;
  throw (
    unread.find(({ host }) => isControlPlane(host))?.error ??
    new SlipwayError('no control plane of the cluster file has a cluster to recover', {
      code: 'NOT_INSTALLED',
      category: 'usage',
      hint: 'check the addresses in the cluster file; slipway apply installs a new cluster, and slipway restore FILE restores a backup',
    })
  );
}

/** Without a state directory, only the name ties the cluster file to the cluster. */
function clusterIdOf({ cluster, facts }: Context, hosts: readonly Host[]): string {
  const traces = hosts.map(({ name }) => facts[name]!.cluster!);
  const [id, ...others] = new Set(traces.flatMap((each) => identityOf(each).id ?? []));
  if (id !== undefined && others.length === 0 && traces.every(({ name = cluster.name }) => name === cluster.name)) return id;
  const found = hosts.map(({ name }, i) => `${name} belongs to ${describeCluster(traces[i]!)}`);
  throw new SlipwayError(`the hosts are not those of one cluster named ${cluster.name}: ${list(found)}`, {
    code: 'CLUSTER_FOREIGN',
    category: 'refused',
    hint: 'correct metadata.name or the addresses in the cluster file',
  });
}

/** The files that the components of a host get from the state directory. */
async function copiesOn(open: OpenCluster, context: Context, host: Host): Promise<(HostCopy & { ref: string })[]> {
  const wanted = declarations(withKnownHosts(context), host)
    .flatMap(({ declaration }) => declaration.files ?? [])
    .flatMap(({ path, from }) => ('ref' in from && /^(authority|authority-key|document):/.test(from.ref) ? [{ path, ...from }] : []));
  const script = sh`for s_f in ${wanted.map(({ path }) => path)}; do base64 -w 0 "$s_f"; echo; done`;
  const lines = (await (await open.runner(host.name)).run(script)).stdout.split('\n');
  return wanted.map(({ path, ref }, i) => {
    const text = Buffer.from(lines[i] ?? '', 'base64').toString();
    if (path.endsWith('.key')) hide(text);
    return { host: host.name, path, ref, text };
  });
}

async function stateCopiesOn(open: OpenCluster, { name }: Host): Promise<string[]> {
  const { stdout } = await (await open.runner(name)).run(sh`ls ${STATE_COPIES}`);
  return namesIn(stdout.replaceAll('.age', ''));
}
