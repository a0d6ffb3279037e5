import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { BIN } from '../../../src/components/topology.ts';
import { installedLab } from '../../helpers/installed-lab.ts';
import type { TestLab } from '../../helpers/lab.ts';

let lab: TestLab;
beforeAll(async () => {
  lab = await installedLab('pair');
  await lab.kubectl('create namespace shop');
  await lab.kubectl('-n shop create rolebinding developers --clusterrole=edit --group=developers');
});
afterAll(() => lab.down());

/** Issues a kubeconfig and puts it on the control plane as /root/FILE. Returns what the command reported. */
async function give(file: string, options: string): Promise<string> {
  const { stderr } = await lab.ok('kubeconfig', '--out', file, ...options.split(' '));
  await lab.on('cp-1', `echo ${await readFile(join(lab.directory, file), 'base64')} | base64 -d >/root/${file}`);
  return stderr;
}

/** `allowed`, `forbidden`, or the error. */
async function attempt(file: string, command: string): Promise<string> {
  const said = await lab.on('cp-1', `${BIN}/kubectl --kubeconfig=/root/${file} ${command} 2>&1 >/dev/null && echo allowed || :`);
  return said.endsWith('allowed') ? 'allowed' : said.includes('(Forbidden)') ? 'forbidden' : said;
}

test('a role applies in its namespace only, until it is revoked; a new kubeconfig does not revive the old one', async () => {
  const bob = '--user bob --role view --namespace shop';
  expect(await give('bob', bob)).toContain('view in the namespace shop: may read most objects');
  const commands = ['get pods', 'get secrets', 'get pods -n kube-system'];
  expect(await Promise.all(commands.map((command) => attempt('bob', command)))).toEqual(['allowed', 'forbidden', 'forbidden']);
  expect((await lab.ok('users', 'list')).stdout).toMatch(/^bob +view +shop +- +\d{4}-.* UTC +yes$/m);

  expect((await lab.ok('users', 'revoke', 'bob')).stderr).toContain('Revoked from bob: role view in the namespace shop.');
  expect(await attempt('bob', 'get pods')).toBe('forbidden');
  await give('bob-again', bob);
  expect([await attempt('bob', 'get pods'), await attempt('bob-again', 'get pods')]).toEqual(['forbidden', 'allowed']);
});

test('one member of a group is revoked, and the other keeps working', async () => {
  expect(await give('anna', '--user anna --group developers')).toContain('edit in the namespace shop (binding developers)');
  await give('carl', '--user carl --group developers --role view');
  const secrets = 'get secrets -n shop';
  expect([await attempt('anna', secrets), await attempt('anna', 'get pods -A')]).toEqual(['allowed', 'forbidden']);
  await lab.ok('users', 'revoke', 'anna');
  expect(await attempt('anna', secrets)).toBe('forbidden');
  expect([await attempt('carl', secrets), await attempt('carl', 'get pods -A')]).toEqual(['allowed', 'allowed']);
  const { users } = JSON.parse((await lab.ok('users', 'list', '-o', 'json')).stdout) as { users: { user: string }[] };
  expect(users.map(({ user }) => user)).toEqual(['bob', 'carl']);
});

test('revoking fails, and names the binding, while a custom one gives the user access', async () => {
  await lab.kubectl('-n shop create rolebinding direct --clusterrole=view --user=carl');
  expect(await lab.slipway('users', 'revoke', 'carl')).toMatchObject({
    exitCode: 1,
    stderr: expect.stringMatching(/Revoked from carl[^]*USER_ACCESS_REMAINS[^]*kubectl edit rolebinding direct -n shop/),
  });
});

test('a namespace that does not exist is refused, and apply leaves the bindings alone', async () => {
  const refused = await lab.slipway('kubeconfig', '--user', 'dora', '--role', 'edit', '--namespace', 'shpo');
  expect(refused).toMatchObject({ exitCode: 3, stdout: '', stderr: expect.stringContaining('[NAMESPACE_UNKNOWN]') });
  expect((await lab.ok('apply', '--yes')).stderr).toContain('Nothing to change');
});
