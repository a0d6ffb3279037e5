import { helm } from '../components/helm.ts';
import type { Desired } from '../engine/step.ts';
import type { Context } from './context/context.ts';
import { install, stepsOf } from './steps/install.ts';

/**
 * Installs helm on the control planes of a cluster that has charts. A step that changes a release must come after these steps of its host.
 */
export const helmSteps = (context: Context): Desired[] => stepsOf(install(context, helm));
