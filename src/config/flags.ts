import type { Cluster } from './cluster.ts';
import type { Problem } from './problem.ts';
import { didYouMean } from './suggest.ts';

/** The flags that a component of a certain version has, as it prints them itself. */
export interface PrintedFlags {
  version: string;
  names: readonly string[];
  /** Of its feature gates in the cluster file, those that it does not have. */
  unknownGates?: readonly string[];
  /** And those that it has locked to the other value. */
  lockedGates?: readonly string[];
}

/** The flags under spec.components that a component does not have; one whose flags are not known here has none. */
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

/** Whether the value of a boolean flag says no, as Go's ParseBool reads it. A flag that is not given says nothing. */
export const isOff = (value: string | undefined): boolean => /^(?:false|f|0)$/i.test(value ?? '');
