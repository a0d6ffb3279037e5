import { mkdir, mkdtemp, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { execa } from 'execa';
import { apply } from '../../../playbooks/apply.ts';
import { restoreFromBackup } from '../../../playbooks/restore.ts';
import { forwarding } from '../../../src/phases/forwarding.ts';
import { makePlan } from '../../../src/engine/plan.ts';
import type { Context } from '../../../src/phases/context/context.ts';
import { contextOf, only, stuck } from './context.ts';

/** Keeps rules in a file as ufw does: a network of one address becomes the address. */
const UFW = `#!/bin/sh
cd "\${0%/*}"
touch rules
case "$*" in
  status) echo 'Status: active' ;;
  'show added') echo 'Added user rules:'; cat rules ;;
  delete*|'route delete'*)
    echo "$*" >>log
    rule=$(echo "ufw $*" | sed 's/delete //')
    grep -vF "$rule comment" rules >rest; mv rest rules ;;
  *)
    echo "$*" >>log
    echo "ufw \${*% comment *} comment 'slipway'" | sed 's|/32||; s/prepend //' >>rules ;;
esac
`;

/** What a file has that the plan writes. */
function written(context: Context, host: string, path: string): string {
  const { steps } = makePlan(only(forwarding), context, context.states);
  const action = steps.find((step) => step.host === host && step.action.kind === 'file' && step.action.path === path)!.action;
  return action.kind === 'file' && 'text' in action.content ? action.content.text : '';
}

test('etcd is open to those who talk to it, and the rest to all nodes', () => {
  const ports = written(contextOf(), 'cp-1', '/etc/slipway/forwarding/ports').split('\n');
  expect(ports.filter((line) => /2379|2380/.test(line))).toEqual(['10.0.0.11/32 tcp 2379', '10.0.0.11/32 tcp 2380']);
  expect(ports).toEqual(expect.arrayContaining(['10.0.0.0/24 tcp 6443', '10.244.0.0/16 tcp 6443', '10.0.0.0/24 udp 8472']));
  const inEtcd = contextOf('  network: { flannel: { store: etcd } }');
  expect(written(inEtcd, 'cp-1', '/etc/slipway/forwarding/ports')).toContain('10.0.0.0/24 tcp 2379\n');
});

test.each([
  ['an installation', apply],
  ['a restore', restoreFromBackup({ sha256: '0'.repeat(64), size: 1, run: 'abc', at: 0 })],
])('in %s the firewalls of new hosts are opened before etcd starts', (_, playbook) => {
  const open = contextOf('', (cluster) => ({
    ...cluster,
    hosts: cluster.hosts.map((host) => ({ ...host, roles: cluster.hosts[0]!.roles })),
  }));
  const facts = Object.entries(open.facts).map(([name, own]) => [name, { ...own, firewall: { ...own.firewall, ufw: true } }] as const);
  const { steps } = makePlan(playbook, { ...open, facts: Object.fromEntries(facts) }, {});
  for (const { name } of open.cluster.hosts) {
    const wanted = [`${name}/forwarding/admission`, `${name}/etcd/unit`];
    expect(steps.map(({ id }) => id).filter((id) => wanted.includes(id))).toEqual(wanted);
  }
  expect(stuck(steps)).toEqual([]);
});

describe('ufw', () => {
  let directory: string;
  beforeEach(async () => {
    directory = await mkdtemp(join(tmpdir(), 'slipway-ufw-'));
    await mkdir(join(directory, 'bin'));
    await writeFile(join(directory, 'bin/ufw'), UFW, { mode: 0o755 });
    for (const name of ['cat', 'grep', 'mv', 'sed', 'touch']) await symlink(`/bin/${name}`, join(directory, 'bin', name));
  });
  afterEach(() => rm(directory, { recursive: true, force: true }));

  /** Runs what a worker has for these networks of nodes; returns what ufw was told to change. */
  async function letIn(nodeCidrs: string): Promise<string[]> {
    const context = contextOf(`  network: { nodeCidrs: [${nodeCidrs}] }`);
    const ports = join(directory, 'ports');
    await writeFile(ports, written(context, 'w-1', '/etc/slipway/forwarding/ports'));
    const text = written(context, 'w-1', '/etc/slipway/forwarding/apply').replace('/etc/slipway/forwarding/ports', ports);
    const log = join(directory, 'bin/log');
    await writeFile(log, '');
    await execa('/bin/sh', ['-c', text], { env: { PATH: join(directory, 'bin') }, extendEnv: false });
    return (await readFile(log, 'utf8')).split('\n').filter((line) => line.includes('port 8472') || line.startsWith('route'));
  }

  test('is told of new addresses before it forgets old ones, and of nothing twice', async () => {
    const nodes = '10.0.0.11/32, 10.0.0.21/32, 10.0.0.22/32';
    expect(await letIn('10.0.0.0/24')).toEqual([
      'prepend allow from 10.0.0.0/24 to any port 8472 proto udp comment slipway',
      'route prepend allow in on cni0 from 10.244.0.0/16 comment slipway',
      'route prepend allow out on cni0 to 10.244.0.0/16 comment slipway',
      'route prepend allow in on flannel.1 from 10.244.0.0/16 comment slipway',
      'route prepend allow out on flannel.1 to 10.244.0.0/16 comment slipway',
    ]);
    expect(await letIn(nodes)).toEqual([
      'prepend allow from 10.0.0.11 to any port 8472 proto udp comment slipway',
      'prepend allow from 10.0.0.21 to any port 8472 proto udp comment slipway',
      'prepend allow from 10.0.0.22 to any port 8472 proto udp comment slipway',
      'delete allow from 10.0.0.0/24 to any port 8472 proto udp',
    ]);
    expect(await letIn(nodes)).toEqual([]);
  });

  test.each([
    'allow from 10.0.0.0/24 to any port 8472 proto udp',
    "deny from 10.0.0.0/24 to any port 8472 proto udp comment 'not yet'",
    'limit log-all from 10.0.0.0/24 to any port 8472 proto udp',
    'route reject in on cni0 log from 10.244.0.0/16',
  ])('keeps the rule of an administrator: %s', async (rule) => {
    await writeFile(join(directory, 'bin/rules'), `ufw ${rule}\n`);
    // One less than where there is none.
    expect(await letIn('10.0.0.0/24')).toHaveLength(4);
    await letIn('10.0.0.0/16');
    expect(await readFile(join(directory, 'bin/rules'), 'utf8')).toContain(`ufw ${rule}\n`);
  });
});

describe('the watcher', () => {
  /** What it tells firewalld and systemd in one round, on a host with these two and no other program of a firewall. */
  async function told(): Promise<string> {
    const script = written(contextOf(), 'w-1', '/etc/slipway/forwarding/apply').replaceAll(/\/(etc|run)\//g, '/nonexistent/');
    const host = `PATH=/nonexistent; exec 3>&1
tell() { echo "$*" >&3; }; quiet() { :; }; sleep() { [ "$n" = 0 ]; }
alias systemctl='tell systemctl' firewall-cmd='tell firewall-cmd' systemd-notify=quiet ip=quiet mkdir=quiet
alias cat=/bin/cat grep=/bin/grep sed=/bin/sed tr=/usr/bin/tr sha256sum=/usr/bin/sha256sum
`;
    const { stdout } = await execa('/bin/sh', ['-c', host + script, 'apply', '--watch'], { reject: false });
    return stdout;
  }

  test('does not reload a firewalld that has no files of ours', async () => {
    const calls = await told();
    expect(calls).toContain('systemctl is-active --quiet firewalld.service');
    expect(calls).not.toContain('firewall-cmd');
  });

  test('does not take a missing iptables for flushed rules', async () => {
    const calls = await told();
    expect(calls).toContain('NeedDaemonReload');
    expect(calls).not.toContain('kube-proxy');
  });
});
