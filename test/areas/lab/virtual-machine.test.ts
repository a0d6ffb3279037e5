import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { difference, FINGERPRINT } from '../../helpers/fingerprint.ts';
import { testLab, WITH_PACKAGES, type TestLab } from '../../helpers/lab.ts';
import { hasKernelOfNode, survivesLossOfPower } from '../../helpers/own-kernel.ts';

/** What kube-proxy sets by itself. The fingerprint leaves these out, since they come with a module. */
const CONNTRACK =
  'modprobe nf_conntrack; cd /proc/sys/net/netfilter; cat nf_conntrack_max nf_conntrack_tcp_timeout_established nf_conntrack_tcp_timeout_close_wait';

/** MiB that a node of 3 GiB keeps from its pods (docs/requirements.md). */
const RESERVED = 768;

describe('a cluster with a node that is a virtual machine', () => {
  let lab: TestLab;
  let found: string;
  let conntrack: string;
  beforeAll(async () => {
    lab = await testLab('vm', { hosts: 2, flags: ['--vm', '1', ...WITH_PACKAGES] });
    conntrack = await lab.on('w-1', CONNTRACK);
    found = await lab.on('w-1', FINGERPRINT);
  });
  afterAll(() => lab.down());

  test('is installed and verified, with control groups of systemd on v2', async () => {
    await lab.ok('apply', '--yes');
    await hasKernelOfNode(lab);
  });

  test('keeps from pods what the host needs for itself', async () => {
    const capacity = await lab.kubectl("get node w-1 -o jsonpath='{.status.capacity.memory}'");
    const most = await lab.on('w-1', 'cat /sys/fs/cgroup/kubepods.slice/memory.max');
    expect(Number.parseInt(capacity) / 1024 - Number(most) / 2 ** 20).toBe(RESERVED);
  });

  test('is whole again after the machine has lost its power', () => survivesLossOfPower(lab));

  test('gives the machine back as it was', async () => {
    expect(await lab.on('w-1', CONNTRACK)).not.toBe(conntrack);
    await lab.ok('reset', '--confirm', lab.name);
    expect(await lab.on('w-1', CONNTRACK)).toBe(conntrack);
    expect(difference(found, await lab.on('w-1', FINGERPRINT))).toEqual([]);
  });
});
