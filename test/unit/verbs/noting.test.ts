import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from '@jest/globals';
import type { Plan } from '../../../src/engine/plan.ts';
import { emptyState } from '../../../src/engine/state.ts';
import type { Runner } from '../../../src/remote/runner.ts';
import type { OpenCluster } from '../../../src/verbs/open/cluster.ts';
import { remove } from '../../../src/verbs/remove.ts';
import { noting, type VerbPipeline } from '../../../src/verbs/run.ts';
import { NODES_PROBE } from '../../../src/view/nodes.ts';
import { nodesProbe } from '../../helpers/node-lines.ts';
import { contextOf } from '../phases/context.ts';

const directory = await mkdtemp(join(tmpdir(), 'slipway-noting-'));
const file = join(directory, 'cluster.yaml');
afterAll(() => rm(directory, { recursive: true }));

test('what is written to the cluster file during a run stays there', async () => {
  const gathered = { context: contextOf(), states: {}, stamps: {} };
  await writeFile(file, 'before\n');
  const pipeline = noting({ confirm: async () => true } as unknown as VerbPipeline, file, (text) => `${text}noted\n`);
  await pipeline.confirm({} as Plan, gathered);
  await writeFile(file, 'before\nmeanwhile\n');
  await pipeline.record!(gathered);
  expect(await readFile(file, 'utf8')).toBe('before\nmeanwhile\nnoted\n');
});

/** Answers every request for a list of Kubernetes objects with an empty one. */
const emptyCluster = {
  host: 'cp-1',
  run: async () => ({ code: 0, stdout: '{"metadata":{},"items":[]}', stderr: '' }),
} as unknown as Runner;

test('nobody is asked to agree to the removal of a host whose line cannot leave the file', async () => {
  await writeFile(file, 'spec:\n  hosts:\n    - { name: w-1, ssh: &ssh { port: 2 } }\n    - { name: w-2, ssh: *ssh }\n');
  const states = { 'cp-1': { ...emptyState, probes: { [NODES_PROBE.name]: nodesProbe('ready w-1 True') } } };
  const context = { ...contextOf(), states, observer: 'cp-1', limit: ['w-1'] };
  const open: Partial<OpenCluster> = {
    ...{ file, cluster: context.cluster, limit: context.limit, emit: () => {}, stop: new AbortController().signal },
    gather: async () => ({ context, states, stamps: {} }),
    runner: async () => emptyCluster,
  };
  const removing = remove(open as OpenCluster, { removal: { dead: false, force: false, timeout: 300 }, confirm: async () => false });
  await expect(removing).rejects.toMatchObject({ code: 'CLUSTER_FILE_NOT_EDITABLE' });
});
