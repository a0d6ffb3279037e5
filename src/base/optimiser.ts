import { setFlagsFromString } from 'node:v8';

/** Thirty times the default (`node --v8-options`), for the lines of Node.js that it was tried with: one that does not know a flag complains. */
const thresholds = [
  { lines: [20], flag: '--interrupt-budget=4000000' },
  { lines: [22, 24, 26], flag: '--invocation-count-for-turbofan=100000' },
];

/**
 * Keeps V8's optimising compiler for code that runs for long, such as the cipher of a backup. Its defaults are those of a server: in a run of seconds it
 * takes up to a third of the processor time, for functions that have done their work when it is ready. To be called when the modules are loaded: Node.js
 * has its own compiled in advance for the default flags alone.
 */
export function optimiseLate(): void {
  const known = thresholds.find(({ lines }) => lines.includes(parseInt(process.versions.node)));
  if (known) setFlagsFromString(known.flag);
}
