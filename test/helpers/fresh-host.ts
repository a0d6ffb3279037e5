import { readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { makeDisk } from '../../src/lab/disk.ts';
import { powerOff, powerOn } from '../../src/lab/index.ts';
import { hostRoot, labRoot } from '../../src/lab/paths.ts';
import { requireHost, requireRecord } from '../../src/lab/record.ts';
import type { TestLab } from './lab.ts';

/** The host as if it had been replaced by another machine: the same name and address, a system installed anew with keys of its own, and nothing of before. */
export async function replaceHost(lab: TestLab, name: string): Promise<void> {
  const record = await requireRecord(lab.name);
  const host = requireHost(record, name);
  await powerOff({ name: lab.name, host: name });
  for (const part of ['upper', 'work', 'var']) await rm(join(hostRoot(lab.name, name), part), { recursive: true });
  const ssh = join(labRoot(lab.name), 'ssh');
  const keys = await makeDisk(record, host, { publicKey: await readFile(join(ssh, 'id_ed25519.pub'), 'utf8') });
  for (const file of [join(ssh, 'known_hosts'), join(lab.directory, 'known_hosts')]) {
    const others = (await readFile(file, 'utf8')).split('\n').filter((line) => line !== '' && !line.startsWith(`${host.address} `));
    await writeFile(file, `${[...others, ...keys].join('\n')}\n`);
  }
  await powerOn({ name: lab.name, host: name });
}
