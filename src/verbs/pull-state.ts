import { readCopy } from '../backup/archive.ts';
import { isForPassphrase, type Keys } from '../backup/encryption.ts';
import { SlipwayError } from '../base/errors.ts';
import { sh } from '../base/quote.ts';
import { list } from '../base/words.ts';
import { STATE_COPIES } from '../components/backup.ts';
import { servers } from '../components/topology.ts';
import { INVENTORY } from '../pki/state-files.ts';
import type { OpenCluster } from './open/cluster.ts';
import { restoreLocalFiles, refuseOtherName, type StatePassphrase } from './restore.ts';
import { KNOWN, knownIn, nameOf, namesIn, ownName } from './state-copies.ts';

export type Pulled = 'written' | 'same' | 'older';

/**
 * Fetches the newest copy of the state directory from the hosts. Returns `older` if the local directory already includes it. Throws
 * STATE_NO_COPY, STATE_DIVERGED (refused), and as readBackup, refuseOtherName and restoreLocalFiles.
 */
export async function pullState(
  open: OpenCluster,
  keysFor: (copy: { name: string; wantsPassphrase: boolean }) => Promise<Keys>,
  passphrase: StatePassphrase,
): Promise<Pulled> {
  const { host, bytes } = await newestCopy(open);
  const name = `the copy on ${host}`;
  const copy = await readCopy(name, bytes, await keysFor({ name, wantsPassphrase: isForPassphrase(bytes) }));
  const inventory = copy.files.get(`state/${INVENTORY}`)!;
  const [theirs, ours] = [nameOf(inventory), await ownName(open)];
  if (ours === theirs) return 'same';
  if (ours === undefined) {
    // Only the name is checked: keys do not depend on the Kubernetes version, and the copy may predate an upgrade.
    refuseOtherName(open.cluster, copy.manifest);
    await restoreLocalFiles(open.file, copy, passphrase);
    return 'written';
  }
  if ((await knownIn(open.state.directory)).includes(theirs)) return 'older';
  if (!namesIn(copy.files.get(`state/${KNOWN}`)!.toString()).includes(ours)) throw diverged(open.state.directory, host);
  await open.state.lock();
  await open.state.takeOver(
    new Map([...copy.files].flatMap(([name, bytes]) => (name.startsWith('state/') ? [[name.slice('state/'.length), bytes]] : []))),
  );
  return 'written';
}

const diverged = (directory: string, host: string): SlipwayError =>
  new SlipwayError(`${directory} and the copy on ${host} have both changed since they were last in sync`, {
    code: 'STATE_DIVERGED',
    category: 'refused',
    where: { file: directory },
    hint: `Move the directory to another place and pull again: slipway apply then reissues what only it had. But if it has rotated keys or CAs, it is the authoritative copy: delete ${STATE_COPIES} on the hosts, then slipway state push.`,
  });

async function newestCopy(open: OpenCluster): Promise<{ host: string; bytes: Buffer }> {
  const hosts = servers(open.cluster);
  const script = sh`cd ${STATE_COPIES} 2>/dev/null || exit 0
s_f=$(ls -t *.age 2>/dev/null | head -n 1)
[ -z "$s_f" ] || { stat -c %.Y "$s_f"; base64 -w 0 "$s_f"; }`;
  const answers = await Promise.allSettled(hosts.map(async ({ name }) => (await open.runner(name)).run(script)));
  const copies = answers.flatMap((answer, i) => {
    const [, time, text] = /^(\d+(?:\.\d+)?)\n([\w+/=]+)$/.exec(answer.status === 'fulfilled' ? answer.value.stdout.trim() : '') ?? [];
    return text === undefined ? [] : [{ host: hosts[i]!.name, time: Number(time), bytes: Buffer.from(text, 'base64') }];
  });
  const newest = copies.toSorted((a, b) => b.time - a.time)[0];
  if (newest) return newest;
  const failed = answers.find((answer) => answer.status === 'rejected');
  if (failed) throw failed.reason;
  throw new SlipwayError(`${list(hosts.map(({ name }) => name))}: no copy of the state directory is there`, {
    code: 'STATE_NO_COPY',
    category: 'refused',
    hint: 'slipway state push creates one, from the machine that has the directory',
  });
}
