import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir, userInfo } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from '@jest/globals';
import { packageRoot } from '../../../src/base/package-root.ts';
import { parseCluster } from '../../../src/config/parse.ts';
import { startSshd, type Sshd } from '../../helpers/sshd.ts';
import { openTerminal, type Terminal } from '../../helpers/terminal.ts';

let sshd: Sshd;
beforeAll(async () => {
  sshd = await startSshd([], ['ed25519']);
});
afterAll(() => sshd.stop());

let home: string;
let terminal: Terminal;
beforeEach(async () => {
  home = await mkdtemp(join(tmpdir(), 'slipway-home-'));
  await mkdir(join(home, '.ssh'));
});
afterEach(async () => {
  await terminal.close();
  await rm(home, { recursive: true });
});

const file = () => join(home, 'cluster.yaml');
const slipway = join(packageRoot(), 'bin/slipway.js');
const open = async () => {
  terminal = await openTerminal([process.execPath, slipway, 'init', file(), '--known-hosts', join(home, 'known_hosts')], {
    HOME: home,
    XDG_STATE_HOME: join(home, 'state'),
    TERM: 'screen',
  });
};

const written = async () => parseCluster(await readFile(file(), 'utf8'), file()).cluster;

test('a person types a host, compares its key, mends the login, changes an answer, and gets a file', async () => {
  await open();
  await terminal.until(/Hosts:/);
  await terminal.type('10.0.0.300');
  await terminal.press('Enter');
  await terminal.until(/10\.0\.0\.300 is not an IPv4 address/);
  await terminal.press('C-u');
  await terminal.type(`127.0.0.1:${sshd.port} `);
  // Before the answer is given.
  await terminal.until(/\? 127\.0\.0\.1:\d+ +answers; its key is not known yet/);
  await terminal.press('Enter');
  await terminal.until(/Name of the cluster:/);
  await terminal.type('demo');
  await terminal.press('Enter');
  await terminal.until(/Off-host backup destination:/);
  await terminal.press('Enter');
  const question = await terminal.until(/Is that its key\?/);
  expect(question).toMatch(new RegExp(`127\\.0\\.0\\.1:${sshd.port} +ssh-ed25519 +SHA256:`));
  await terminal.type('y');
  await terminal.press('Enter');
  await terminal.until(/refused the login[^]*what now\?/);
  await terminal.press('Down', 'Enter');
  await terminal.until(/With which key\?/);
  await terminal.press('Down', 'Enter');
  await terminal.until(/Path of the private key:/);
  await terminal.type(`${sshd.identityFile}.pub`);
  await terminal.press('Enter');
  await terminal.until(/this is the public key/);
  await terminal.press('C-u');
  await terminal.type(sshd.identityFile.slice(0, -1));
  await terminal.press('Tab');
  await terminal.until(new RegExp(`private key: ${sshd.identityFile}\n`));
  await terminal.press('Enter');
  const summary = await terminal.until(/Is this the cluster that you want\?[^]*Name +demo/);
  expect(summary).toMatch(/kernel .*cgroup v[12]/);
  await terminal.press('Down', 'Down', 'Down', 'Enter');
  await terminal.until(/Name of the cluster: \(demo\)/);
  await terminal.type('other');
  await terminal.press('Enter');
  await terminal.until(/Name +other/);
  await terminal.press('Enter');
  await terminal.until(/What now\?/);
  await terminal.press('Down', 'Down', 'Enter');
  await terminal.until(/exit code 0/);
  expect(await written()).toMatchObject({
    name: 'other',
    hosts: [
      { address: '127.0.0.1', roles: ['control-plane', 'etcd', 'worker'], ssh: { port: sshd.port, identityFile: sshd.identityFile } },
    ],
  });
  expect((await written()).backup).toBeUndefined();
  expect(await readFile(file(), 'utf8')).toContain(`user: ${userInfo().username}`);
  expect(await readFile(join(home, 'known_hosts'), 'utf8')).toContain(`[127.0.0.1]:${sshd.port} ssh-ed25519 `);
}, 180_000);

test('a column can be pasted; Escape goes back; what Ctrl-C interrupts goes on the next time', async () => {
  await open();
  await terminal.until(/Hosts:/);
  await terminal.paste(`127.0.0.1:1\n127.0.0.1:2\n127.0.0.1 db\n`);
  await terminal.until(/Hosts: 127\.0\.0\.1:1 127\.0\.0\.1:2 db=127\.0\.0\.1/);
  await terminal.press('Enter');
  await terminal.until(/Name of the cluster:/);
  await terminal.press('Escape');
  await terminal.until(/\n\? Hosts: 127\.0\.0\.1:1 127\.0\.0\.1:2 db=127\.0\.0\.1/);
  await terminal.press('Enter');
  await terminal.until(/Name of the cluster:/);
  await terminal.press('C-c');
  const screen = await terminal.until(/exit code 130/);
  expect(screen).toMatch(/nothing was written \[ABORTED\]\n +next: your answers are kept/);
  expect(screen).not.toMatch(/ {4}at |ExitPromptError/);
  expect(existsSync(file())).toBe(false);
  await terminal.close();
  await open();
  await terminal.until(/you entered 3 hosts: 127\.0\.0\.1:1, 127\.0\.0\.1:2, 127\.0\.0\.1[^]*Continue from there\?/);
  await terminal.press('Enter');
  await terminal.until(/Name of the cluster:/);
}, 180_000);

test('slipway alone offers the questions where there is no cluster file, and tells how the cluster is where there is one', async () => {
  const alone = () => openTerminal(['env', '-C', home, process.execPath, slipway], { HOME: home, TERM: 'screen' });
  terminal = await alone();
  await terminal.until(/There is no cluster\.yaml here[^]*Hosts:/);
  await terminal.press('C-c');
  await terminal.until(/exit code 130/);
  await terminal.close();
  await writeFile(
    file(),
    'apiVersion: slipway.dev/v1\nkind: Cluster\nmetadata: { name: demo }\nspec: { hosts: [{ address: 127.0.0.1, privateAddress: 10.0.0.11, roles: [control-plane], ssh: { port: 1 } }] }\n',
  );
  terminal = await alone();
  await terminal.until(/cannot connect to 127\.0\.0\.1[^]*exit code 4/);
}, 120_000);
