import { setFlagsFromString } from 'node:v8';

/**
 * Starts the optimizing compiler thirty times later than by default: in a run of seconds, most functions have finished before their
 * optimized code is ready. Without it, `bench:plan` at 500 hosts takes about a third more CPU time.
 */
const optimizeLate = { inBytecodes: '--interrupt-budget=4000000', inCalls: '--invocation-count-for-turbofan=100000' };

/**
 * Collects the heap when it has doubled, instead of at up to four times its live size. Without it, `bench:plan` at 500 hosts needs a
 * quarter more memory.
 */
const collectEarly = '--heap-growing-percent=100';

/** Flags by the major Node.js versions they were tested with (`node --v8-options`), because V8 prints an error for an unknown flag. */
const tunings = [
  { majors: [20], flags: [optimizeLate.inBytecodes, collectEarly] },
  { majors: [22, 24, 26], flags: [optimizeLate.inCalls, collectEarly] },
];

/**
 * V8's defaults suit a server. Call this after modules are loaded: the precompiled code of Node.js itself is valid only for the default
 * flags.
 */
export function tuneV8(): void {
  const known = tunings.find(({ majors }) => majors.includes(parseInt(process.versions.node)));
  for (const flag of known?.flags ?? []) setFlagsFromString(flag);
}
