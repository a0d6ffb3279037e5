import { createPrivateKey, X509Certificate } from 'node:crypto';
import { mkdir, mkdtemp, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { execa } from 'execa';
import { parse } from 'yaml';
import { quote } from '../../../src/base/quote.ts';
import { main } from '../../../src/cli/main.ts';
import { readImportedCa } from '../../../src/pki/imported-ca.ts';
import { openState, stateDirectory } from '../../../src/pki/state.ts';
import { company } from '../../helpers/company.ts';
import { fakeIo } from '../../unit/init/io.ts';

let directory: string;
let file: string;
let env: Record<string, string>;
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'slipway-kubeconfig-'));
  file = join(directory, 'cluster.yaml');
  env = { HOME: directory, XDG_STATE_HOME: directory, XDG_CACHE_HOME: directory };
  await writeFile(file, 'metadata: { name: prod }\nspec: { hosts: [{ address: 10.0.0.11, roles: [control-plane] }] }\n');
  const state = await openState(stateDirectory(file, 'prod'), { cluster: 'prod' });
  await state.createCa('kubernetes');
  await state.close();
});
afterEach(() => rm(directory, { recursive: true }));

async function kubeconfig(...words: string[]): Promise<{ code: number; out: string; err: string }> {
  const io = fakeIo({ interactive: false, env });
  const code = await main(['kubeconfig', '-f', file, ...words], io);
  return { code, out: io.out(), err: io.err() };
}

const certificateOf = (text: string): X509Certificate =>
  new X509Certificate(Buffer.from(parse(text).users[0].user['client-certificate-data'], 'base64'));

test('a kubeconfig is for an administrator and ends within a day', async () => {
  const { code, out, err } = await kubeconfig();
  const certificate = certificateOf(out);
  expect(err).toContain('cluster-admin in all namespaces: may do anything');
  expect([code, certificate.subject]).toEqual([0, 'O=slipway:cluster-admins\nCN=admin']);
  expect(Date.parse(certificate.validTo) - Date.now()).toBeLessThanOrEqual(24 * 3_600_000 + 1_000);
});

test.each([
  ['address: 10.0.0.11', { server: 'https://10.0.0.11:6443' }],
  ['address: cp.example.com', { server: 'https://cp.example.com:6443' }],
  ['address: alias', { server: 'https://203.0.113.7:6443', 'tls-server-name': 'kubernetes' }],
  ['address: alias, privateAddress: 10.0.0.11', { server: 'https://203.0.113.7:6443', 'tls-server-name': 'kubernetes' }],
  ['address: six', { server: 'https://[2001:db8::7]:6443', 'tls-server-name': 'kubernetes' }],
  ['address: forwarded, privateAddress: 10.0.0.11', { server: 'https://10.0.0.11:6443' }],
  ['address: 127.0.0.1, privateAddress: 10.0.0.11, ssh: { port: 2222 }', { server: 'https://10.0.0.11:6443' }],
  ['address: localhost', { server: 'https://localhost:6443' }],
])('a control plane with %s is named so that kubectl finds it and trusts it', async (host, expected) => {
  const config = join(directory, 'ssh_config');
  await writeFile(config, 'Host alias\n HostName 203.0.113.7\nHost six\n HostName 2001:db8::7\nHost forwarded\n HostName localhost\n');
  await writeFile(file, `metadata: { name: prod }\nspec: { hosts: [{ name: cp-1, ${host}, roles: [control-plane] }] }\n`);
  // ssh finds the user's configuration by passwd, not by HOME.
  const path = process.env['PATH']!;
  await writeFile(join(directory, 'ssh'), `#!/bin/sh\nPATH=${quote(path)} exec ssh -F ${quote(config)} "$@"\n`, { mode: 0o755 });
  process.env['PATH'] = `${directory}:${path}`;
  const { out } = await kubeconfig().finally(() => (process.env['PATH'] = path));
  expect(parse(out).clusters[0].cluster).toEqual({ ...expected, 'certificate-authority-data': expect.any(String) });
});

test('with --merge it goes where kubectl looks, for nobody else to read, beside what is there', async () => {
  const path = join(directory, '.kube/config');
  const first = 'users: [{ name: other, user: { token: t } }]\n';
  await mkdir(dirname(path));
  await writeFile(path, first);
  const { code, out } = await kubeconfig('--merge');
  expect([code, out]).toEqual([0, '']);
  expect(parse(await readFile(path, 'utf8')).users.map(({ name }: { name: string }) => name)).toEqual(['other', 'prod-admin']);
  expect(await readFile(`${path}.before`, 'utf8')).toBe(first);
  for (const one of [path, `${path}.before`]) expect((await stat(one)).mode & 0o777).toBe(0o600);
});

test('with --merge it hides no entry of another cluster in a later file of KUBECONFIG', async () => {
  const [first, later] = [join(directory, 'first'), join(directory, 'later')];
  env['KUBECONFIG'] = [first, join(directory, 'missing'), later].join(':');
  await writeFile(later, 'clusters: [{ name: prod, cluster: { server: "https://elsewhere" } }]');
  expect(await kubeconfig('--merge')).toMatchObject({ code: 5, err: expect.stringContaining(`in ${later} belongs to another cluster`) });
  await writeFile(later, (await kubeconfig()).out);
  expect(await kubeconfig('--merge')).toMatchObject({ code: 0, err: expect.stringContaining(`Written to ${first}`) });
});

test('a file that is no kubeconfig stays as it is, and names and times that cannot be are refused', async () => {
  const path = join(directory, 'notes');
  await writeFile(path, 'hello');
  expect(await kubeconfig('--out', path)).toMatchObject({ code: 3, err: expect.stringContaining('[KUBECONFIG_INVALID]') });
  expect(await readFile(path, 'utf8')).toBe('hello');
  expect(await kubeconfig('--out', file)).toMatchObject({ code: 3, err: expect.stringContaining('[KUBECONFIG_INVALID]') });
  await execa('mkfifo', [join(directory, 'pipe')]);
  expect(await kubeconfig('--out', join(directory, 'pipe'))).toMatchObject({ code: 3, err: expect.stringContaining('not a regular file') });
  for (const words of [
    ['--group', 'system:masters'],
    ['--user', 'a b'],
    ['--user', 'bob', '--group', 'ops', '--namespace', 'shop'],
    ['--user', 'bob', '--role', 'view', '--namespace', 'No such'],
    ['--server', 'http://10.0.0.11'],
    ['--expires', '0h'],
    ['--expires', 'soon'],
  ])
    expect(await kubeconfig(...words)).toMatchObject({ code: 3, out: '', err: expect.stringContaining('[OPTION_INVALID]') });
});

test('where the authority has its key elsewhere, the request is written with the others, and the kubeconfig made of what comes back', async () => {
  const acme = await company(directory);
  const state = await openState(stateDirectory(file, 'prod'), { cluster: 'prod' });
  await state.installCa('kubernetes', await readImportedCa('kubernetes', { certificate: acme.root.certificate }, Date.now()));
  await state.close();
  expect(await kubeconfig()).toMatchObject({ code: 5, err: expect.stringMatching(/operator\/admin.*\n.*certs requests/) });
  const [request] = (await (await openState(state.directory, { cluster: 'prod' })).openRequests()).values();
  const signed = join(directory, 'admin.crt');
  await writeFile(signed, await acme.sign(request!, acme.root));
  const io = fakeIo({ interactive: false, env });
  expect([await main(['certs', 'import', '-f', file, signed], io), io.err()]).toEqual([
    0,
    expect.stringContaining('Taken: 1 certificate.'),
  ]);
  const { code, out } = await kubeconfig();
  expect([code, certificateOf(out).issuer]).toEqual([0, 'C=DE\nO=Acme\nCN=Acme Root']);
  const key = createPrivateKey(Buffer.from(parse(out).users[0].user['client-key-data'], 'base64'));
  expect(certificateOf(out).checkPrivateKey(key)).toBe(true);
});

test('a file for another user must not have the key of the administrator', async () => {
  const mine = join(directory, 'kubeconfig');
  await kubeconfig('--out', mine);
  const before = await readFile(mine, 'utf8');
  const refused = await kubeconfig('--out', mine, '--user', 'anna', '--role', 'view');
  expect(refused).toMatchObject({ code: 5, err: expect.stringContaining('[KUBECONFIG_SHARED]') });
  expect(await readFile(mine, 'utf8')).toBe(before);
});

test('a user without a role or a group is refused, and nothing is issued', async () => {
  expect(await kubeconfig('--user', 'bob', '--expires', '3650d')).toMatchObject({
    code: 3,
    out: '',
    err: expect.stringContaining('--user needs --role or --group'),
  });
  expect((await openState(stateDirectory(file, 'prod'), { cluster: 'prod' })).inventory().certificates).toEqual({});
});

test('--server replaces the address, and the certificate is still verified', async () => {
  const { out } = await kubeconfig('--server', 'https://localhost:16443');
  expect(parse(out).clusters).toMatchObject([{ cluster: { server: 'https://localhost:16443', 'tls-server-name': 'kubernetes' } }]);
});
