import { cp, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { installedLab } from '../../helpers/installed-lab.ts';
import type { TestLab } from '../../helpers/lab.ts';
import { refused } from '../../helpers/refused.ts';

describe('a cluster with scheduled backups whose authorities and keys were rotated', () => {
  let lab: TestLab;
  let state: string;
  const path = (name: string): string => join(lab.directory, name);

  async function backUp(name: string): Promise<void> {
    const text = await lab.on('cp-1', 'systemctl start slipway-backup && base64 -w 0 /var/backups/slipway/*.backup');
    await writeFile(path(name), Buffer.from(text, 'base64'));
  }

  /** With nothing but the file and its key. */
  async function restored(name: string): Promise<string> {
    await rm(state, { recursive: true });
    await lab.ok('restore', name, '--identity', 'key.txt', '--confirm', lab.name);
    await lab.ok('verify');
    expect((await lab.ok('apply', '--yes')).stderr).toContain('Nothing to change');
    return lab.kubectl('get secrets -o go-template="{{range .items}}{{.data.word | base64decode}} {{end}}"');
  }

  beforeAll(async () => {
    lab = await installedLab('pair');
    state = path(`${lab.name}.state`);
    const identity = await generateX25519Identity();
    await writeFile(path('key.txt'), `${identity}\n`);
    const backup = `  backup: { recipients: [${await identityToRecipient(identity)}], keep: 1 }\n`;
    await writeFile(path('cluster.yaml'), `${(await readFile(path('cluster.yaml'), 'utf8')).trimEnd()}\n${backup}`);
    await lab.ok('apply', '--yes');
    await lab.kubectl('create secret generic first --from-literal=word=before');
    await backUp('before.backup');
    await cp(state, `${state}.before`, { recursive: true });
    await lab.ok('certs', 'rotate-ca', '--yes');
    await lab.ok('secrets', 'rotate', '--now', '--yes');
    await lab.kubectl('create secret generic second --from-literal=word=after');
    await backUp('after.backup');
  });
  afterAll(() => lab.down());

  test('is not touched with the state directory of before, until that has pulled what was done', async () => {
    await rm(state, { recursive: true });
    await rename(`${state}.before`, state);
    const commands = ['plan', 'apply --yes', 'repair --yes', 'join w-1 --yes', 'certs renew --yes', 'secrets rotate --yes', 'state push'];
    await refused(lab, commands, { code: 'CLUSTER_STATE_OUTDATED' });
    await lab.ok('state', 'pull', '--identity', 'key.txt');
    expect((await lab.ok('apply', '--yes')).stderr).toContain('Nothing to change');
  });

  test('comes back from the first backup after them', async () => {
    expect(await restored('after.backup')).toBe('before after');
  });

  test('and, on the same hosts, from one of before', async () => {
    expect(await restored('before.backup')).toBe('before');
  });
});
