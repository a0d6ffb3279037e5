import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from '@jest/globals';
import { slipwayIn } from '../../helpers/lab.ts';

const directory = await mkdtemp(join(tmpdir(), 'slipway-large-manifests-'));
afterAll(() => rm(directory, { recursive: true }));

/** About 2 kB, with plain and quoted values: the parser builds the latter one character at a time. */
const configMap = (i: number): string =>
  `---\napiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: map-${i}\ndata:\n  quoted: "${'text '.repeat(200)}"\n` +
  Array.from({ length: 50 }, (_, key) => `  key-${key}: value-${key}\n`).join('');

// A tenth of 50 MB under 1 GiB.
test('5 MB of manifests are read under a heap of 100 MiB', async () => {
  await writeFile(join(directory, 'all.yaml'), Array.from({ length: 2500 }, (_, i) => configMap(i)).join(''));
  await writeFile(
    join(directory, 'cluster.yaml'),
    'spec:\n  hosts: [{ name: a-1, address: 192.0.2.1, roles: [control-plane, worker] }]\n  addons: { manifests: [all.yaml] }\n',
  );
  const { exitCode, stderr } = await slipwayIn(directory, ['validate'], { env: { NODE_OPTIONS: '--max-old-space-size=100' } });
  expect({ exitCode, stderr }).toEqual({ exitCode: 0, stderr: '' });
}, 120_000);
