import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { kubelet } from '../../../src/checks/verify/kubelet.ts';
import type { CheckResult } from '../../../src/checks/verify/verify.ts';
import { ALL_TASKS } from '../../../src/providers/runtime/containerd/containerd.ts';
import { LOG_LINKS } from '../../../src/components/kubelet.ts';
import { ask, context } from './situation.ts';

const UID = 'ceecdf6f-c77c-41b0-b5d3-f0c57eab03f6';
const ID = 'b4'.repeat(32);

let root: string;
const make = (directory: string): unknown => mkdirSync(join(root, directory), { recursive: true });

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'kubelet-'));
  [LOG_LINKS, '/proc/7'].forEach(make);
});
afterEach(() => rmSync(root, { recursive: true }));

/** At a kubelet that says it is well, on a host whose files are below `root`. */
function look({ ctrExitCode = 0, cgroup = '0::/init.scope' } = {}): CheckResult {
  writeFileSync(join(root, '/proc/7/cgroup'), `${cgroup}\n`);
  const known = context({ patience: 0 });
  const probe = kubelet.probe!(known.cluster.hosts[1]!, known)!.replaceAll(/\/(?:proc|run|var)\//g, '.$&');
  const script = `s_get() { echo 'HTTP 200'; }\ntimeout() { return ${ctrExitCode}; }\n${probe}`;
  return ask('kubelet', { printed: { 'w-1': execFileSync('sh', ['-c', script], { encoding: 'utf8', cwd: root }) } });
}

test.each([
  ['answers', 0, { ok: 'pass' }],
  ['hangs', 137, { ok: 'fail', message: 'w-1: containerd does not answer' }],
])('one look at a kubelet that says it is well tells whether containerd %s', (_, ctrExitCode, result) => {
  expect(look({ ctrExitCode })).toMatchObject(result);
});

const SLICE = `pod${UID.replaceAll('-', '_')}.slice/cri-containerd-${ID}.scope`;

test.each([
  `9:name=systemd:/kubepods/besteffort/pod${UID}/${ID}`,
  `0::/kubepods.slice/kubepods-${SLICE}`,
  `0::/kubepods.slice/kubepods-burstable.slice/kubepods-burstable-${SLICE}/kubepods/pod${'1'.repeat(32)}/${'2'.repeat(64)}`,
])('a container is forgotten until containerd has all of its bundle: %s', (cgroup) => {
  expect(look({ cgroup })).toMatchObject({ ok: 'warn', message: expect.stringContaining(`: ${UID}`) });
  [`/var/log/pods/shop_db-0_${UID}`, `${ALL_TASKS[1]}/${ID}`].forEach(make);
  expect(look({ cgroup }).message).toMatch(/^w-1: containerd has lost track of .*: shop\/db-0$/);
  make(`${ALL_TASKS[1]}/${ID}/work`);
  expect(look({ cgroup }).ok).toBe('pass');
});

test.each([
  ['another cluster in Docker', `0::/system.slice/docker-${ID}.scope/kubepods/pod${UID}/${ID}`],
  ['a process that has ended', `0::/kubepods.slice/kubepods-${SLICE} (deleted)`],
])('%s is no forgotten container', (_, cgroup) => {
  expect(look({ cgroup }).ok).toBe('pass');
});

test('the directory of the links to logs is missed', () => {
  rmSync(join(root, LOG_LINKS), { recursive: true });
  expect(look()).toMatchObject({ ok: 'warn', hint: expect.stringContaining(`mkdir ${LOG_LINKS}`) });
});
