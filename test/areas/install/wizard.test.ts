import { copyFile, mkdir, mkdtemp, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from '@jest/globals';
import { execa } from 'execa';
import { parseCluster } from '../../../src/config/parse.ts';
import { powerOff, powerOn } from '../../../src/lab/index.ts';
import { requireRecord } from '../../../src/lab/record.ts';
import { installedLab } from '../../helpers/installed-lab.ts';
import { slipwayBin, slipwayIn, testLab, WITH_PACKAGES, type TestLab } from '../../helpers/lab.ts';
import { openTerminal, type Terminal } from '../../helpers/terminal.ts';

/** What makes this person's hosts differ: none of it is named in what they type. */
const LOGIN_OF_ANOTHER_USER = `useradd --create-home --shell /bin/bash admin
mkdir -m 700 /home/admin/.ssh && mv /root/.ssh/authorized_keys /home/admin/.ssh/ && chown -R admin: /home/admin/.ssh
echo 'admin ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/admin`;

let lab: TestLab;
let address: Record<string, string>;
let home: string;
let terminal: Terminal;
beforeAll(async () => {
  lab = await testLab('wizard', { hosts: 4, flags: WITH_PACKAGES });
  address = Object.fromEntries((await requireRecord(lab.name)).hosts.map((host) => [host.name, host.address]));
});
afterAll(() => lab.down());
beforeEach(async () => {
  home = await mkdtemp(join(tmpdir(), 'slipway-home-'));
  await mkdir(join(home, '.ssh'), { mode: 0o700 });
  await copyFile(join(lab.directory, 'id_ed25519'), join(home, '.ssh/id_ed25519'));
});
afterEach(async () => {
  await terminal.close();
  await rm(home, { recursive: true });
});

const open = async (): Promise<void> => {
  terminal = await openTerminal(['env', '-C', home, process.execPath, slipwayBin, 'init', '--known-hosts', 'known_hosts'], {
    HOME: home,
    TERM: 'screen',
  });
};
const answer = async (question: RegExp, ...keys: string[]): Promise<string> => {
  const screen = await terminal.until(question);
  await terminal.press(...keys);
  return screen;
};
const skipBackup = (): Promise<string> => answer(/Off-host backup destination:/, 'Enter');
/** The keys are good: they are the lab's. */
const acceptKeys = async (): Promise<void> => {
  await terminal.until(/(Is that its key|Are these their keys, all of them)\?/);
  await terminal.type('y');
  await terminal.press('Enter');
};
/** Takes the summary as it is, and does nothing more for now. */
async function accept(): Promise<void> {
  await pick(/Yes: write/);
  await terminal.until(/What now\?/);
  await pick(/Nothing now/);
  await terminal.until(/exit code 0/);
}
const written = async () => parseCluster(await readFile(join(home, 'cluster.yaml'), 'utf8'), 'cluster.yaml').cluster;

test('a person changes an answer, leaves with Ctrl-C, goes on, and has the file that they would have written by hand', async () => {
  await open();
  await terminal.until(/Hosts:/);
  await terminal.paste(`${address['cp-1']}\n${address['w-1']}\n`);
  await answer(new RegExp(`Hosts: ${address['cp-1']} ${address['w-1']}`), 'Enter');
  await terminal.until(/Name of the cluster:/);
  await terminal.type('harbour');
  await terminal.press('Enter');
  await skipBackup();
  await terminal.until(/Are these their keys/);
  await terminal.press('C-c');
  await terminal.until(/your answers are kept[^]*exit code 130/);
  await terminal.close();

  await open();
  await answer(/Last time you entered 2 hosts[^]*Continue from there\?/, 'Enter');
  await acceptKeys();
  await terminal.until(/Is this the cluster that you want\?[^]*metrics-server +no/);
  await answer(/❯ Yes: write/, ...Array<string>(13).fill('Down'), 'Enter');
  await terminal.until(/Install metrics-server/);
  await terminal.type('y');
  await terminal.press('Enter');
  await terminal.until(/metrics-server +yes/);
  await accept();

  const byHand = `apiVersion: slipway.dev/v1
kind: Cluster
metadata: { name: harbour }
spec:
  ssh: { user: root, knownHosts: known_hosts }
  addons: { metricsServer: true }
  hosts:
    - { name: cp-1, address: ${address['cp-1']}, roles: [control-plane, worker] }
    - { name: w-1, address: ${address['w-1']} }
`;
  await writeFile(join(home, 'by-hand.yaml'), byHand);
  const plans = [];
  for (const file of ['cluster.yaml', 'by-hand.yaml']) {
    const { exitCode, stdout, stderr } = await slipwayIn(home, ['plan', '-f', file, '-o', 'json'], { env: { HOME: home } });
    expect([exitCode, stderr]).toEqual([0, expect.any(String)]);
    plans.push((JSON.parse(stdout) as { steps: unknown[] }).steps);
  }
  expect(plans[0]).toEqual(plans[1]);
});

test('a host that is down is left out, and one that knows another user gets a login of its own', async () => {
  await lab.on('w-1', LOGIN_OF_ANOTHER_USER);
  await powerOff({ name: lab.name, host: 'w-2' });
  await open();
  await terminal.until(/Hosts:/);
  await terminal.type(`${address['cp-1']} ${address['w-1']} ${address['w-2']}`);
  await terminal.press('Enter');
  await answer(/Name of the cluster:/, 'Enter');
  await skipBackup();
  await acceptKeys();
  for (let repaired = 0; repaired < 2; repaired++) {
    const [, host] = /\n\? (\S+): what now\?/.exec(await terminal.until(/\n\? \S+: what now\?/))!;
    await pick(host === address['w-2'] ? /Leave it out/ : /Log in as another user/);
    if (host === address['w-2']) continue;
    await terminal.until(/Log in as:/);
    await terminal.type('admin');
    await terminal.press('Enter');
  }
  await terminal.until(/Is this the cluster that you want\?/);
  await accept();
  expect((await written()).hosts.map((host) => [host.name, host.ssh.user])).toEqual([
    ['cp-1', 'root'],
    ['w-1', 'admin'],
  ]);
  await powerOn({ name: lab.name, host: 'w-2' });
});

test('hosts that refuse the usual keys are logged in to with another one', async () => {
  await rename(join(home, '.ssh/id_ed25519'), join(home, 'hall.key'));
  await execa('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', join(home, '.ssh/id_ed25519')]);
  await open();
  await terminal.until(/Hosts:/);
  await terminal.type(address['cp-1']!);
  await terminal.press('Enter');
  await answer(/Name of the cluster:/, 'Enter');
  await skipBackup();
  await acceptKeys();
  await terminal.until(/what now\?/);
  await pick(/Log in with another key/);
  await terminal.until(/With which key\?/);
  await pick(/Another file/);
  await terminal.until(/Path of the private key:/);
  await terminal.type('~/hall.key');
  await terminal.press('Enter');
  await terminal.until(/Is this the cluster that you want\?/);
  await accept();
  expect(await readFile(join(home, 'cluster.yaml'), 'utf8')).toMatch(/identityFile: .*hall\.key/);
  expect((await slipwayIn(home, ['plan'], { env: { HOME: home } })).exitCode).toBe(0);
});

test('a node of another cluster is named and left out; hosts with one machine-id and a network in the way are seen', async () => {
  const other = await installedLab('pair');
  try {
    const taken = (await requireRecord(other.name)).hosts[0]!.address;
    await copyFile(join(other.directory, 'id_ed25519'), join(home, '.ssh/id_rsa'));
    await lab.on(
      'cp-1',
      'ip link add tun9 type veth peer veth9 && ip link set veth9 up && ip link set tun9 up && ip route add 10.244.9.0/24 dev tun9',
    );
    for (const host of ['cp-1', 'w-3']) await lab.on(host, 'echo 0123456789abcdef0123456789abcdef >/etc/machine-id');
    await open();
    await terminal.until(/Hosts:/);
    await terminal.type(`${address['cp-1']} ${address['w-3']} ${taken}`);
    await terminal.press('Enter');
    await answer(/Name of the cluster:/, 'Enter');
    await skipBackup();
    await acceptKeys();
    await terminal.until(new RegExp(`${taken} is part of a running cluster already: [^]*${other.name}`));
    await pick(/Leave it out/);
    const summary = await terminal.until(/Is this the cluster that you want\?/);
    expect(summary).toMatch(/machine-id/);
    expect(summary).toMatch(/Pod network +10\.42\.0\.0\/16/);
    await accept();
    expect(await written()).toMatchObject({ network: { podCidr: '10.42.0.0/16' }, hosts: [{ name: 'cp-1' }, { name: 'w-3' }] });
  } finally {
    await other.down();
  }
});

/** Goes down a list to the line, and takes it. */
async function pick(line: RegExp): Promise<void> {
  const chosen = new RegExp(`❯ .*${line.source}`);
  for (let rows = 0; rows < 20 && !chosen.test(await terminal.screen()); rows++) {
    const before = await terminal.screen();
    await terminal.press('Down');
    while ((await terminal.screen()) === before) await new Promise((resolve) => setTimeout(resolve, 20));
  }
  await terminal.press('Enter');
}
