import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from '@jest/globals';
import type { Plan } from '../../../src/engine/plan.ts';
import { noting, type VerbPipeline } from '../../../src/verbs/run.ts';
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
