import { setFlagsFromString } from 'node:v8';

/**
 * The optimising compiler is for code that runs for long, such as the cipher of a backup: in a run of seconds it takes up to a third of the processor time,
 * for functions that have done their work when it is ready. Thirty times the default.
 */
const optimiseLate = { inBytecodes: '--interrupt-budget=4000000', inCalls: '--invocation-count-for-turbofan=100000' };

/** The heap is collected when it holds twice what was alive the last time. By default that is up to four times: more than 1 GiB for a thousand hosts. */
const collectEarly = '--heap-growing-percent=100';

/** For the lines of Node.js that they were tried with (`node --v8-options`): one that does not know a flag complains. */
const tunings = [
  { lines: [20], flags: [optimiseLate.inBytecodes, collectEarly] },
  { lines: [22, 24, 26], flags: [optimiseLate.inCalls, collectEarly] },
];

/** V8's defaults are those of a server. To be called when the modules are loaded: Node.js has its own compiled in advance for the default flags alone. */
export function tuneV8(): void {
  const known = tunings.find(({ lines }) => lines.includes(parseInt(process.versions.node)));
  for (const flag of known?.flags ?? []) setFlagsFromString(flag);
}
