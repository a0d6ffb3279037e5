import { readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import writeFileAtomic from 'write-file-atomic';
import { unlessMissing } from '../base/files.ts';
import { stateRoot } from './paths.ts';
import { closeUplinks, openUplinks } from './uplinks.ts';

/** Every kubelet and systemd takes some inotify instances, which all hosts share; the default of 128 is used up by about seven hosts. */
const INOTIFY = { key: 'fs/inotify/max_user_instances', value: 8192 };

/** Stores the original value by its key, and the boot ID that it belongs to. */
const noteFile = (): string => join(stateRoot(), '.machine.json');

const setting = async (key: string): Promise<string> => (await readFile(`/proc/sys/${key}`, 'utf8')).trim();
const thisBoot = (): Promise<string> => setting('kernel/random/boot_id');

/** Prepares this machine for a lab, and notes what to restore. The caller holds the lock of all labs. */
export async function raiseMachineSettings({ forward }: { forward: boolean }): Promise<void> {
  const now = await setting(INOTIFY.key);
  if (Number(now) < INOTIFY.value) {
    await writeFileAtomic(noteFile(), JSON.stringify({ [INOTIFY.key]: now, boot: await thisBoot() }));
    await writeFile(`/proc/sys/${INOTIFY.key}`, String(INOTIFY.value));
  }
  if (forward) await openUplinks();
}

/** Restores the settings after the last lab, unless they were changed since or the machine has rebooted. */
export async function restoreMachineSettings(): Promise<void> {
  const note = JSON.parse((await unlessMissing(readFile(noteFile(), 'utf8'))) ?? '{}') as Record<string, string>;
  const before = note['boot'] === (await thisBoot()) ? note[INOTIFY.key] : undefined;
  if (before !== undefined && Number(await setting(INOTIFY.key)) === INOTIFY.value) await writeFile(`/proc/sys/${INOTIFY.key}`, before);
  await rm(noteFile(), { force: true });
  await closeUplinks();
}
