import type { Placed } from '../base/interleave.ts';
import type { PreflightExtension } from '../checks/preflight/preflight.ts';
import type { VerifyExtension } from '../checks/verify/verify.ts';
import type { Phase } from '../engine/phase.ts';
import type { Context } from '../phases/context/context.ts';
import type { PlanningProvider } from '../phases/provider.ts';

/** A pod network, container runtime or API endpoint: its data, its steps and its checks. */
export type Provider = PlanningProvider<Context> &
  PreflightExtension &
  VerifyExtension & {
    /** Phases of its own, by the id of the phase of `apply` that they follow. */
    phases?: Placed<Phase<Context>>;
  };
