import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { powerOff, powerOn } from '../../../src/lab/index.ts';
import { watched, type Running } from '../../helpers/apply.ts';
import { readyAgain } from '../../helpers/installed-lab.ts';
import { testLab, type TestLab } from '../../helpers/lab.ts';
import { installAt, kubeletVersions, NEW, OLD } from '../../helpers/versions.ts';

/** One step of each kind in the order of an upgrade, by the beginning of its id: bytes, the snapshot, a restart, a drain, links and files, a gate. */
const MOMENTS = [
  'w-1/deliver-artifacts/',
  'cp-1/save-etcd/',
  'cp-1/etcd/unit',
  'cp-1/drain-nodes/drain-',
  'cp-1/kubelet/',
  'w-1/ready/units',
];

/** Puts what an upgrade writes to on a file system that can be filled. */
const SMALL_DISK = `mkdir /disk && mount -t tmpfs -o size=20G,mode=0755 tmpfs /disk &&
for d in /opt /var/lib/slipway /etc/systemd/system; do mkdir -p /disk$d && cp -aT $d /disk$d && mount --bind /disk$d $d || exit; done`;

interface Fault {
  name: string;
  prepare?(): Promise<unknown>;
  strike(host: string, running: Running): unknown;
  heal?(host: string): Promise<unknown>;
}

let lab: TestLab;

const faults: Fault[] = [
  { name: 'the program is killed', strike: (_, running) => running.kill('SIGKILL') },
  // Also the one that orders it.
  { name: 'the connection is cut', strike: (host) => lab.on(host, "pkill -KILL -f '^sshd.*: root'").catch(() => {}) },
  {
    name: 'the host loses its power',
    strike: (host) => powerOff({ name: lab.name, host }),
    async heal(host) {
      await powerOn({ name: lab.name, host });
      await lab.on(host, 'timeout 120 systemctl is-system-running --wait');
      await readyAgain(lab, host);
    },
  },
  {
    name: 'the disk is full',
    prepare: () => lab.everywhere(SMALL_DISK),
    strike: (host) =>
      lab.on(host, 'until mount -o remount,size=$(($(df --output=used -B1 /disk | tail -n 1))) /disk 2>/dev/null; do :; done'),
    heal: (host) => lab.on(host, 'mount -o remount,size=20G /disk'),
  },
];

beforeEach(async () => {
  lab = await testLab('upgrade-faults', { hosts: 2 });
  await installAt(lab, OLD);
  await lab.kubectl('create secret generic kept --from-literal=word=harbour');
});
afterEach(() => lab.down());

test.each(faults)('an upgrade comes to its end by the same command where $name at each kind of step', async (fault) => {
  const upgrade = ['upgrade', '--to', NEW, '--yes'];
  await fault.prepare?.();
  const moments = [...MOMENTS];
  let ended = 0;
  while (moments.length > 0) {
    let struck: string | undefined;
    const { exitCode, stderr } = await watched(lab, upgrade, async (event, running) => {
      if (event.code !== 'step.started' || moments.length === 0 || !event.step.id.startsWith(moments[0]!)) return;
      // What writes little may get past a full disk.
      if (struck !== undefined) await fault.heal?.(struck);
      moments.shift();
      struck = event.step.host;
      await fault.strike(struck, running);
    });
    if (struck === undefined || stderr.includes('[BUG]')) throw new Error(`with ${moments.length} moments left, a run said:\n${stderr}`);
    if (exitCode !== 0) ended++;
    await fault.heal?.(struck);
    // A turn that was under way comes to its end without us.
    await lab.everywhere('[ ! -e /run/slipway/steps ] || flock -w 400 /run/slipway/steps true');
  }
  expect(ended).toBeGreaterThanOrEqual(MOMENTS.length / 2);
  await lab.ok(...upgrade);
  await lab.ok('verify');
  expect(await kubeletVersions(lab)).toBe(`v${NEW} v${NEW}`);
  expect(await lab.kubectl("get nodes -o jsonpath='{.items[*].spec.unschedulable}'")).toBe('');
  expect(await lab.kubectl("get secret kept -o jsonpath='{.data.word}'")).toBe('aGFyYm91cg==');
  expect((await lab.ok('apply', '--yes')).stderr).toContain('Nothing to change');
});
