import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { keptFiles } from '../../../src/lab/files.ts';
import { clusterFile, layout } from '../../../src/lab/layout.ts';

test("a snapshot keeps the state of the lab's cluster, and of no other", async () => {
  const directory = await mkdtemp(join(tmpdir(), 'slipway-kept-'));
  try {
    const hosts = layout({ hosts: 2, controlPlanes: 1, releases: [], number: 1, prefix: '10.86.1' }).map((host) => ({
      ...host,
      image: '',
    }));
    await writeFile(join(directory, 'cluster.yaml'), clusterFile({ name: 'first', user: 'root', hosts }));
    for (const name of ['cluster.lock', 'first.state', 'prod.state']) await writeFile(join(directory, name), '');
    expect((await keptFiles(directory)).sort()).toEqual(['cluster.lock', 'cluster.yaml', 'first.state']);
  } finally {
    await rm(directory, { recursive: true });
  }
});
