import { readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import writeFileAtomic from 'write-file-atomic';
import { unlessMissing } from '../base/files.ts';
import { run } from './command.ts';
import { stateRoot } from './paths.ts';

/** Kernel settings that all labs share, as paths below /proc/sys, with what they must at least be. */
const wanted: readonly { key: string; value: number; forwardOnly: boolean }[] = [
  // Each kubelet and systemd takes some of them; the default of 128 ends with about seven hosts.
  { key: 'fs/inotify/max_user_instances', value: 8192, forwardOnly: false },
  { key: 'net/ipv4/ip_forward', value: 1, forwardOnly: true },
];

/** The kernel sets it to the opposite of `ip_forward` whenever that changes (inet_forward_change in net/ipv4/devinet.c). */
const REDIRECTS = 'net/ipv4/conf/all/accept_redirects';

function file(): string {
  return join(stateRoot(), '.machine.json');
}

const setting = async (key: string): Promise<string> => (await readFile(`/proc/sys/${key}`, 'utf8')).trim();
const thisBoot = (): Promise<string> => setting('kernel/random/boot_id');

async function bridges(): Promise<string[]> {
  return (await run('ip', ['-brief', 'link', 'show', 'type', 'bridge'])).match(/^\S+/gm) ?? [];
}

/** What settings were, by their keys, and the `boot` and the `bridges` of that time. What an earlier boot had says nothing of this one. */
async function remembered(): Promise<Record<string, string>> {
  const before = JSON.parse((await unlessMissing(readFile(file(), 'utf8'))) ?? '{}') as Record<string, string>;
  return before['boot'] === undefined || before['boot'] === (await thisBoot()) ? before : {};
}

/** Raises what is too low, and notes before that what it was. The caller holds the lock of all labs. */
export async function raiseMachineSettings(options: { forward: boolean }): Promise<void> {
  for (const { key, value, forwardOnly } of wanted) {
    if (forwardOnly && !options.forward) continue;
    const now = await setting(key);
    if (Number(now) >= value) continue;
    const found = {
      [key]: now,
      ...(forwardOnly ? { [REDIRECTS]: await setting(REDIRECTS) } : {}),
      boot: await thisBoot(),
      bridges: (await bridges()).join(' '),
    };
    await writeFileAtomic(file(), JSON.stringify({ ...found, ...(await remembered()) }));
    await writeFile(`/proc/sys/${key}`, String(value));
  }
}

/** Puts back what `raiseMachineSettings` changed, unless somebody changed it since. For when the last lab has gone. */
export async function restoreMachineSettings(): Promise<void> {
  const before = await remembered();
  // Docker and libvirt that were started since have found forwarding on, and rely on it for their bridges.
  const relied = (await bridges()).some((name) => before['bridges']?.split(' ').includes(name) === false);
  for (const { key, value, forwardOnly } of wanted) {
    const was = before[key];
    if (was === undefined || (forwardOnly && relied) || (await setting(key)) !== String(value)) continue;
    await writeFile(`/proc/sys/${key}`, was);
    if (forwardOnly && before[REDIRECTS] !== undefined) await writeFile(`/proc/sys/${REDIRECTS}`, before[REDIRECTS]);
  }
  await rm(file(), { force: true });
}
