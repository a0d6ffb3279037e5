import type { Cluster } from './cluster.ts';
import type { Problem } from './problem.ts';
import { didYouMean } from './suggest.ts';

/** The flags that a specific version of a component lists in its help output. */
export interface PrintedFlags {
  version: string;
  names: readonly string[];
  /** Feature gates in the cluster file that the component does not know. */
  unknownGates?: readonly string[];
  /** Feature gates in the cluster file that the component has locked to the opposite value. */
  lockedGates?: readonly string[];
}

/** Reports unsupported flags and feature gates under spec.components. Components that are missing from `printed` are skipped. */
export function flagProblems({ components }: Pick<Cluster, 'components'>, printed: Readonly<Record<string, PrintedFlags>>): Problem[] {
  return Object.entries(components).flatMap(([component, { args }]) => {
    const known = printed[component];
    if (known === undefined) return [];
    const gates = (known.unknownGates ?? []).map((gate) => ({
      path: ['spec', 'components', component, 'args', 'feature-gates'],
      message: `${component} ${known.version} has no feature gate ${gate}`,
      hint: 'Remove it: a gate is removed once its feature is always on or has been dropped.',
    }));
    const locked = (known.lockedGates ?? []).map((gate) => ({
      path: ['spec', 'components', component, 'args', 'feature-gates'],
      message: `${component} ${known.version} has locked the feature gate ${gate}, and would not start with this value`,
      hint: 'Remove it: it can no longer be changed in this version.',
    }));
    const flags = Object.keys(args)
      .filter((flag) => !known.names.includes(flag))
      .map((flag) => {
        const guess = didYouMean(flag, known.names);
        return {
          path: ['spec', 'components', component, 'args', flag],
          atKey: true,
          message: `${component} ${known.version} has no flag --${flag}`,
          hint: guess === undefined ? `${component} --help lists the flags that it has.` : `Did you mean ${guess}?`,
        };
      });
    return [...flags, ...gates, ...locked];
  });
}

/** Whether a boolean flag is set to false, as Go's ParseBool reads it. An unset flag does not count as off. */
export const isOff = (value: string | undefined): boolean => /^(?:false|f|0)$/i.test(value ?? '');
