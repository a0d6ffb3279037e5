// How much this machine can do at a time. Suites on hosts wait for leases and time limits, and the faster the processors, the more of their time is that.
import { hash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, rmdir, writeFile } from 'node:fs/promises';
import { availableParallelism, totalmem } from 'node:os';

/**
 * MB/s of SHA-512, for all cores together. Two suites pass on a Xeon with about 420 for each (docs/performance.md). Each of three is to have well more than that,
 * because a hash tells only roughly how fast clusters are.
 */
const SPEED_FOR_THREE = 2000;
const MEMORY_FOR_THREE = 15 * 2 ** 30;

/** `speed`: as above; `memory`: bytes. */
export const suitesAtATime = ({ speed, memory }) => (speed >= SPEED_FOR_THREE && memory >= MEMORY_FOR_THREE ? 3 : 2);

/** This machine, for suitesAtATime: the best of a few tries, in processor time, so that others at work change little. */
export function machineHere() {
  const bytes = Buffer.alloc(2 ** 24, 1);
  const tries = Array.from({ length: 8 }, () => {
    const before = process.cpuUsage();
    hash('sha512', bytes);
    const { user, system } = process.cpuUsage(before);
    return bytes.length / (user + system);
  });
  return { speed: Math.max(...tries) * availableParallelism(), memory: totalmem() };
}

const PROCESSORS = '/sys/fs/cgroup/cpu';

/**
 * Has this process, with all that it starts, do `work` in the time that lab hosts leave; where that cannot be had, nothing is done. nice(1) and chrt(1) only rank
 * the processes of one control group, and each host has its own. In v2 the groups of a machine are systemd's to make.
 *
 * @see Documentation/admin-guide/cgroup-v2.rst of Linux, on cpu.idle, which v1 has too
 */
export async function inSpareTime(work) {
  if (!existsSync(`${PROCESSORS}/cpu.idle`)) return;
  const group = `${PROCESSORS}/slipway-tests`;
  const enter = (directory) => writeFile(`${directory}/cgroup.procs`, String(process.pid));
  await mkdir(group, { recursive: true });
  await writeFile(`${group}/cpu.idle`, '1');
  await enter(group);
  try {
    await work();
  } finally {
    await enter(PROCESSORS);
    // The tests of another checkout may be in it.
    await rmdir(group).catch(() => {});
  }
}
