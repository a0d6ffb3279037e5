import type { Desired } from '../../engine/step.ts';
import { oncePerContext } from '../context/context.ts';
import { stepsOf, type Installation } from '../steps/install.ts';
import { inBatches } from './batches.ts';
import { stoppedCompanions } from './companions.ts';
import { oneByOne } from './one-by-one.ts';

/** Turns an installation into steps, using the rollout strategy that its component declares. */
export const rolledOut = oncePerContext((context): ((installation: Installation) => Desired[]) => {
  const ways = { 'one-by-one': oneByOne(context), batches: inBatches(context) };
  return (installation) => {
    const { rollout } = installation.component;
    const steps = rollout === undefined ? stepsOf([installation]) : ways[rollout](installation);
    return [...steps, ...stoppedCompanions(context, installation)];
  };
});
