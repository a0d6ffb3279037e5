// How much this machine can do at a time. Suites on hosts wait for leases and time limits, and the faster the processors, the more of their time is that.
import { hash } from 'node:crypto';
import { availableParallelism, totalmem } from 'node:os';

/**
 * MB/s of SHA-512, for all cores together. Two suites pass on a Xeon with about 420 for each. Each of three is to have well more than that,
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
