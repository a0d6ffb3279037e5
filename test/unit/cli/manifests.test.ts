import { mkdir, mkdtemp, rm, symlink, truncate, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { readManifests } from '../../../src/verbs/open/manifests.ts';
import { main } from '../../../src/cli/main.ts';
import { loadCluster } from '../../../src/config/load.ts';
import { fakeIo } from '../init/io.ts';

let directory: string;
const at = (name: string): string => join(directory, name);
const object = (name: string): string => `apiVersion: v1\nkind: ConfigMap\nmetadata: { name: ${name} }\n`;

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'slipway-manifests-'));
  await mkdir(at('more/deeper'), { recursive: true });
  await writeFile(at('one.yaml'), object('one'));
  await writeFile(at('more/b.yml'), object('b'));
  await writeFile(at('more/a.yaml'), object('a'));
  await writeFile(at('more/c.json'), JSON.stringify({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'c' } }));
  await writeFile(at('more/README.md'), '# not a manifest');
  await writeFile(at('more/deeper/d.yaml'), object('d'));
  await writeFile(at('wrong.yaml'), `${object('fine')}---\nkind: ConfigMap\n`);
});
afterAll(() => rm(directory, { recursive: true }));

async function clusterFile(...manifests: string[]): Promise<string> {
  const file = at('cluster.yaml');
  await writeFile(
    file,
    `spec:
  hosts:
    - { name: a-1, address: 192.0.2.1, roles: [control-plane, worker] }
  addons:
    manifests: [${manifests.join(', ')}]
`,
  );
  return file;
}

test('files are taken as they are listed, those of a directory and its subdirectories by name unless they are hidden', async () => {
  await writeFile(at('more/._a.yaml'), 'Mac OS X');
  await mkdir(at('more/.git'));
  await writeFile(at('more/.git/config.yaml'), 'not: a manifest');
  const objects = (await readManifests(await loadCluster(await clusterFile('more', 'one.yaml', 'more/a.yaml')))).entries.map(
    ({ object }) => object,
  );
  expect(objects.map(({ name }) => name)).toEqual(['a', 'b', 'c', 'd', 'one']);
});

test('symbolic links are followed, and a file that several of them lead to is read once', async () => {
  await mkdir(at('linked'));
  for (const [name, target] of Object.entries({ back: '.', deeper: '../more/deeper', 'again.yaml': '../one.yaml', dangling: 'nowhere' }))
    await symlink(target, at(`linked/${name}`));
  const objects = (await readManifests(await loadCluster(await clusterFile('linked', 'one.yaml')))).entries.map(({ object }) => object);
  expect(objects.map(({ name }) => name)).toEqual(['one', 'd']);
});

describe.each(['validate', 'plan', 'apply'])('slipway %s, before it asks a host,', (verb) => {
  async function run(...manifests: string[]): Promise<[number, string]> {
    const io = fakeIo({ interactive: false, env: { XDG_STATE_HOME: await mkdtemp(at('state-')), XDG_CACHE_HOME: at('cache') } });
    const code = await main([verb, '-f', await clusterFile(...manifests), ...(verb === 'apply' ? ['--yes'] : [])], io);
    return [code, io.err().replaceAll(directory, '')];
  }

  test('names a file that is not there, and where it is asked for', async () => {
    const [code, err] = await run('one.yaml', 'nowhere.yaml');
    expect([code, err]).toEqual([
      3,
      expect.stringContaining('error /cluster.yaml:5:27: there is no manifest at /nowhere.yaml [MANIFEST_UNREADABLE]'),
    ]);
  });

  test('refuses a directory and a file without any object', async () => {
    await mkdir(at('empty/below'), { recursive: true });
    await writeFile(at('comments.yaml'), '# Nothing yet\n---\n');
    const [code, err] = await run('one.yaml', 'empty', 'comments.yaml');
    expect(code).toBe(3);
    expect(err).toContain('/cluster.yaml:5:27: /empty contains no Kubernetes object [MANIFEST_EMPTY]');
    expect(err).toContain('/comments.yaml contains no Kubernetes object [MANIFEST_EMPTY]');
  });

  test('refuses more than 100 MiB without reading it', async () => {
    await writeFile(at('huge.yaml'), '');
    await truncate(at('huge.yaml'), 5 * 2 ** 30);
    const [code, err] = await run('one.yaml', 'huge.yaml');
    expect([code, err]).toEqual([3, expect.stringContaining('the manifests exceed the total size limit of 100 MiB [MANIFEST_TOO_LARGE]')]);
  });

  test('names the place where a limit is exceeded, but does not quote the line', async () => {
    await writeFile(at('deep.yaml'), `${object('deep')}data: ${'[hunter22, '.repeat(10_000)}`);
    const [code, err] = await run('deep.yaml');
    expect([code, err]).toEqual([3, expect.stringMatching(/deep.yaml:4:\d+: the document exceeds the nesting limit of 200 levels/)]);
    expect(err).not.toContain('hunter22');
  });

  test('names the place of an object that cannot be used', async () => {
    const [code, err] = await run('wrong.yaml');
    expect([code, err]).toEqual([3, expect.stringContaining('error /wrong.yaml:5:1: the object has no apiVersion [MANIFEST_INVALID]')]);
  });
});
