import { expect, test } from '@jest/globals';
import type { Plan } from '../../../src/engine/plan.ts';
import type { Step } from '../../../src/engine/step.ts';
import type { OpenCluster } from '../../../src/verbs/open/cluster.ts';
import { working } from '../../../src/verbs/run.ts';
import { contextOf } from '../phases/context.ts';

const fresh = contextOf();
const [server, worker] = fresh.cluster.hosts;
const hosts = [...['cp-1', 'cp-2', 'cp-3'].map((name) => ({ ...server!, name })), worker!];

/** Who is locked besides for one step, while cp-3 does not answer. */
function reliedOn(step: Pick<Step, 'host' | 'concerns'>, limit?: string): readonly string[] {
  const facts = { ...fresh.facts, 'cp-2': fresh.facts['cp-1']! };
  const context = { ...fresh, cluster: { ...fresh.cluster, hosts }, facts, ...(limit === undefined ? {} : { limit: [limit] }) };
  return working({} as OpenCluster).reliesOn!({ steps: [step] } as unknown as Plan, context);
}

test('a change of one server locks all that answer', () => {
  expect(reliedOn({ host: 'cp-1' }, 'cp-1')).toEqual(['cp-1', 'cp-2']);
});

test('a change of a worker locks no more, whatever a control plane does for it', () => {
  expect(reliedOn({ host: 'w-1' })).toEqual([]);
  expect(reliedOn({ host: 'cp-1', concerns: 'w-1' })).toEqual([]);
  expect(reliedOn({ host: 'cp-1' }, 'w-1')).toEqual([]);
});
