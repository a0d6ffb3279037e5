import { expect, test } from '@jest/globals';
import { join } from '../../../playbooks/join.ts';
import { remove } from '../../../playbooks/remove.ts';
import { repair } from '../../../playbooks/repair.ts';
import type { Step } from '../../../src/engine/step.ts';
import type { Context } from '../../../src/phases/context/context.ts';
import type { OpenCluster } from '../../../src/verbs/open/cluster.ts';
import { scriptedHost } from '../../helpers/scripted-host.ts';
import { contextOf } from '../phases/context.ts';
import { installed } from '../phases/installed.ts';

const METRICS = '  addons: { metricsServer: true }';

/** Ids of the checks that are begun, where the file has metrics-server and the cluster was installed from `spec`. */
async function checked({ verification }: typeof join, spec: string): Promise<string[]> {
  const context: Context = { ...installed(contextOf(spec)).context, cluster: contextOf(METRICS).cluster, limit: ['w-2'] };
  const ids: string[] = [];
  const open: Partial<OpenCluster> = {
    emit: (event) => void (event.code === 'check.started' && ids.push(event.id)),
    stop: AbortSignal.abort(),
    state: { inventory: () => context.inventory } as OpenCluster['state'],
    runner: async (host) => scriptedHost(host).on('', { code: 1 }),
  };
  const steps = [{ id: 'w-2/kubelet/unit', host: 'w-2' } as Step];
  const verifying = verification({ context, steps, readAgain: async () => context }, open as OpenCluster);
  await expect(verifying).rejects.toMatchObject({ code: 'INTERRUPTED' });
  return ids;
}

test.each([
  ['join', join],
  ['remove', remove({ dead: false, force: false, timeout: 300 })],
  ['repair', repair],
])('%s verifies no add-on that is still to be applied', async (_, playbook) => {
  const ids = await checked(playbook, '');
  expect([ids.includes('coredns'), ids.includes('metrics')]).toEqual([true, false]);
  expect(await checked(playbook, METRICS)).toContain('metrics');
});
