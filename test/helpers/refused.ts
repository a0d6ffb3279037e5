import { join } from 'node:path';
import { expect } from '@jest/globals';
import type { TestLab } from './lab.ts';

/** What a refused command must not have written, on a host of a running cluster, */
const WRITTEN =
  "find /etc /opt/slipway /usr/local /usr/lib/systemd /var/lib/slipway -xdev -newer /run/mark -not -path '/etc/cni/net.d*' 2>/dev/null || :";
/** and what it must have left as it was. */
const KEPT =
  "systemctl show -p Id,MainPID,ActiveEnterTimestampMonotonic etcd kube-apiserver kubelet kube-proxy kube-router flanneld containerd | paste -sd' '; ls -A /var/lib/etcd 2>/dev/null || :";

export interface Refused {
  code: string;
  /** Where the cluster file is; default: the lab's directory. */
  directory?: string;
  /** Default: 5, for what is refused after the hosts were read. */
  exits?: number;
}

/** Runs commands that must all be refused; none may write anything or restart a unit on any host. */
export async function refused(
  lab: TestLab,
  commands: readonly string[],
  { code, directory = lab.directory, exits = 5 }: Refused,
): Promise<void> {
  await lab.everywhere('touch /run/mark');
  const before = await lab.everywhere(KEPT);
  for (const command of commands) {
    const { exitCode, stderr } = await lab.slipway(...command.split(' '), '-f', join(directory, 'cluster.yaml'));
    expect([command, exitCode, stderr]).toEqual([command, exits, expect.stringContaining(`[${code}]`)]);
  }
  expect(Object.values(await lab.everywhere(WRITTEN)).join('')).toBe('');
  expect(await lab.everywhere(KEPT)).toEqual(before);
}
