import { expect, test } from '@jest/globals';
import { apply } from '../../../playbooks/apply.ts';
import { join } from '../../../playbooks/join.ts';
import { remove } from '../../../playbooks/remove.ts';
import { repair } from '../../../playbooks/repair.ts';
import { makePlan } from '../../../src/engine/plan.ts';
import type { FileState } from '../../../src/engine/state.ts';
import type { Step } from '../../../src/engine/step.ts';
import type { Context } from '../../../src/phases/context/context.ts';
import type { OpenCluster } from '../../../src/verbs/open/cluster.ts';
import { scriptedHost } from '../../helpers/scripted-host.ts';
import { contextOf } from '../phases/context.ts';
import { digest, installed } from '../phases/installed.ts';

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
  const steps = [{ id: 'w-2/kubelet/unit', host: 'w-2', action: { kind: 'unit' } } as Step];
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

/** What a run warns of at its end, where a file of w-1 was changed and the cluster file says `spec` by now. */
async function warned(playbook: typeof repair, [path, change]: [string, Partial<FileState>], spec = ''): Promise<string[]> {
  const { context: before, states: left } = installed(contextOf());
  const { files } = left['w-1']!;
  const states = { ...left, 'w-1': { ...left['w-1']!, files: { ...files, [path]: { ...files[path]!, ...change } } } };
  const context = { ...before, cluster: contextOf(spec).cluster, states };
  const said: string[] = [];
  const open: Partial<OpenCluster> = {
    emit: (event) => void (event.code === 'warning' && said.push(`${event.message}; ${event.hint}`)),
    stop: AbortSignal.abort(),
    state: { inventory: () => context.inventory } as OpenCluster['state'],
    runner: async (host) => scriptedHost(host).on('', { code: 1 }),
  };
  const { steps } = makePlan(playbook, context, states);
  const verifying = playbook.verification({ context, steps, readAgain: async () => context }, open as OpenCluster);
  await expect(verifying).rejects.toThrow();
  return said;
}

test('a daemon that may still run with an edit that was put back is named, with how to restart it', async () => {
  const config = '/var/lib/kubelet/config.yaml';
  const edit = { sha256: digest('9') };
  const named = [expect.stringMatching(/^kubelet.service was not restarted: .*config.yaml.*; on w-1.*systemctl restart kubelet.service$/)];
  expect(await warned(repair, [config, edit])).toEqual(named);
  expect(await warned(apply, [config, edit])).toEqual(named);
  expect(await warned(repair, ['/etc/systemd/system/flanneld.service', edit])).toEqual([expect.stringMatching(/^flanneld.service/)]);
  expect(await warned(repair, [config, { mode: '0644' }])).toEqual([]);
  expect(await warned(repair, ['/etc/kubernetes/pki/kubelet-server.crt', edit])).toEqual([]);
  // Other settings restart it in apply alone.
  const other = '  components: { kubelet: { args: { v: 3 } } }';
  expect(await warned(apply, [config, edit], other)).toEqual([]);
  expect(await warned(repair, [config, edit], other)).toEqual(named);
});
