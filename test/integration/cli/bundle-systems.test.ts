import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, jest, test } from '@jest/globals';
import { fakeIo } from '../../unit/init/io.ts';
import { scratch } from '../artifacts/fixture.ts';

jest.unstable_mockModule('../../../src/cli/bundle/ask-systems.ts', () => ({
  askSystems: async () => [{ system: 'debian-12', arch: 'amd64' }],
}));

test('a bundle is not made, nor replaced, for a processor whose system no host can tell', async () => {
  const { main } = await import('../../../src/cli/main.ts');
  const { path: directory, remove } = await scratch();
  try {
    const [file, bundle] = [join(directory, 'cluster.yaml'), join(directory, 'prod.bundle')];
    await writeFile(file, 'spec: { hosts: [{ address: 192.0.2.11, roles: [control-plane] }] }\n');
    await writeFile(bundle, 'a good one');
    const io = fakeIo({ interactive: false, env: { XDG_CACHE_HOME: join(directory, 'cache') } });
    expect(await main(['bundle', 'create', '-f', file, '-o', bundle, '--arch', 'arm64'], io)).toBe(3);
    expect(io.err()).toContain('--arch names arm64, which no host has');
    expect(await readFile(bundle, 'utf8')).toBe('a good one');
  } finally {
    await remove();
  }
});
