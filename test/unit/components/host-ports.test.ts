import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { sh } from '../../../src/base/quote.ts';
import { CNI_PLUGINS } from '../../../src/components/cni.ts';
import { CNI_CONFIG } from '../../../src/providers/network/flannel/cni-config.ts';
import { ALL_TASKS } from '../../../src/providers/runtime/containerd/containerd.ts';
import { CNI_RESULTS } from '../../../src/providers/network/flannel/flanneld.ts';
import { APPLY_FIREWALL_RULES } from '../../../src/components/forwarding.ts';
import { contentsOf } from './written.ts';

// Moments that hosts do not have at will. That the real plugin writes the rules again is shown by the suite firewalls.
const [FUNCTIONS] = /^with_host_ports\(\) \{$[^]*?^portmap\(\)[^]*?^\}$/m.exec(contentsOf('w-1')[APPLY_FIREWALL_RULES]!)!;
const TASKS = ALL_TASKS[0]!;

let root: string;
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'slipway-host-ports-'));
  write(CNI_CONFIG, '');
  write('calls', '');
  for (const pod of ['aaa', 'bbb']) {
    write(`${CNI_RESULTS}-${pod}-eth0`, JSON.stringify({ kind: 'cniCacheV1', capabilityArgs: { portMappings: [{}] }, result: {} }));
    write(`${TASKS}/${pod}/init.pid`, String(process.pid));
  }
});
afterEach(() => rmSync(root, { recursive: true }));

function write(path: string, text: string): void {
  mkdirSync(dirname(join(root, path)), { recursive: true });
  writeFileSync(join(root, path), text, { mode: 0o700 });
}

/** One look of the watcher. `rules`: what iptables lists; `plugin`: what happens during each call of portmap. */
function look({ rules = '', plugin = '' } = {}): { status: number | null; stderr: string; calls: string[] } {
  write(`${CNI_PLUGINS}/portmap`, `#!/bin/sh\ncat >/dev/null\necho "$CNI_COMMAND $CNI_CONTAINERID" >>calls\n${plugin}`);
  const here = [TASKS, CNI_PLUGINS, CNI_CONFIG, CNI_RESULTS].reduce((text, path) => text.replaceAll(path, `.${path}`), FUNCTIONS);
  const script = [sh`mode=--watch; iptables() { echo ${rules}; }`, here, 'with_host_ports'].join('\n');
  const { status, stderr } = spawnSync('sh', ['-euc', script], { cwd: root, encoding: 'utf8' });
  return { status, stderr, calls: readFileSync(join(root, 'calls'), 'utf8').split('\n').slice(0, -1) };
}

test('a pod that has the rules of its hostPort is left alone', () => {
  expect(look({ rules: '--comment "dnat name: slipway id: aaa"' })).toEqual({ status: 0, stderr: '', calls: ['ADD bbb'] });
});

test('a pod from before a boot gets none: they would keep the port from its successor', () => {
  rmSync(join(root, TASKS, 'aaa'), { recursive: true });
  expect(look()).toEqual({ status: 0, stderr: '', calls: ['ADD bbb'] });
});

test('those of a pod that ends while they are written are taken back', () => {
  expect(look({ plugin: `rm -rf .${TASKS}/aaa` })).toEqual({ status: 0, stderr: '', calls: ['ADD aaa', 'DEL aaa', 'ADD bbb'] });
});

test('a failure for one pod is told, and stops neither the watcher nor the next pod', () => {
  expect(look({ plugin: '[ "$CNI_CONTAINERID" != aaa ] || { echo no memory; exit 1; }' })).toEqual({
    status: 0,
    stderr: 'portmap ADD failed for pod aaa: no memory\n',
    calls: ['ADD aaa', 'ADD bbb'],
  });
});
