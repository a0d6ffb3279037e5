import type { Shell } from '../../base/quote.ts';
import { scriptOf } from '../../base/scripts.ts';

interface Settling {
  /** kubectl that waits until all is well, without its `--timeout`. */
  wait: Shell;
  /** Prints how things are. */
  look: Shell;
  /** Succeeds where `$s_seen`, which `look` has printed, is not what was waited for. */
  differs: Shell;
}

/** Prints how things are as soon as they are well, or after `patience` seconds. */
export const settled = ({ wait, look, differs }: Settling, patience: number): Shell =>
  `s_wait() { timeout $((s_left + 2)) ${wait} --timeout="$s_left"s; }
s_look() { ${look}; }
s_differs() { ${differs}; }
${scriptOf('checks/settled', { PATIENCE: patience })}`;
