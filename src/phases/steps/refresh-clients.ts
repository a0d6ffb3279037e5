import type { Host } from '../../config/cluster.ts';
import type { Desired, StepId } from '../../engine/step.ts';
import { republishTrustedCas } from '../tasks/trusted-cas.ts';

export const refreshStep = (observer: Host, order: { id: StepId; after: readonly StepId[] }): Desired => ({
  ...order,
  host: observer.name,
  summary: 'republish the trusted CAs for extension API servers',
  action: republishTrustedCas.action({}),
  lane: 'api',
});
