import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { commands, sections } from '../../../src/cli/commands/index.ts';
import { main } from '../../../src/cli/main.ts';
import { fakeIo } from '../init/io.ts';

let directory: string;
beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'slipway-completion-'));
  await writeFile(join(directory, 'a.yaml'), 'spec: { hosts: [{ address: 10.0.0.1 }, { name: w-1, address: 10.0.0.2 }, { name: w-2 }] }');
});
afterAll(() => rm(directory, { recursive: true }));

async function completed(line: string): Promise<string[]> {
  const io = fakeIo({ interactive: false, env: { XDG_STATE_HOME: directory } });
  const words = line.replace('FILE', join(directory, 'a.yaml')).split(' ');
  expect(await main(['completion', 'words', '--', ...words], io)).toBe(0);
  return io.out().split('\n').slice(0, -1);
}

test.each([
  ['re', ['remove', 'repair', 'reset', 'restore']],
  ['lab sn', ['snapshot', 'snapshots']],
  ['apply --sk', ['--skip-unreachable', '--skip-check', '--skip-phase']],
  ['apply -o ', ['text', 'json', 'yaml']],
  ['apply -f FILE --limit ', ['10.0.0.1', 'w-1', 'w-2']],
  ['apply -f FILE --limit w-1,w', ['w-1,w-1', 'w-1,w-2']],
  ['remove -f FILE w-1 w', ['w-1', 'w-2']],
  ['remove --file=FILE w', ['w-1', 'w-2']],
  ['remove --file = FILE w', ['w-1', 'w-2']],
  ['remove -f missing.yaml w', []],
  ['plan --skip-check path', ['path-mtu']],
  ['plan --skip-phase etc', ['etcd']],
  ['explain spec.hosts[].na', ['spec.hosts[].name']],
  ['certs rotate-ca et', ['etcd', 'etcd-client']],
  ['logs ', []],
  ['completion f', ['fish']],
  ['nonsense ', []],
  ['apply -f ', []],
])('after "%s"', async (line, expected) => expect((await completed(line)).toSorted()).toEqual(expected.toSorted()));

test('every command is in one section of --help, and no other is', () => {
  const first = new Set(commands.map(({ name }) => name.split(' ')[0]!));
  expect(Object.values(sections).flat().toSorted()).toEqual([...first].toSorted());
});

test('help for a command that there is not is an error', async () => {
  const io = fakeIo({ interactive: false });
  expect([await main(['help', 'aply'], io), io.err()]).toEqual([
    3,
    expect.stringContaining("unknown command 'aply'\n(Did you mean apply?)"),
  ]);
});

test('version tells programs what is installed', async () => {
  const io = fakeIo({ interactive: false });
  await main(['version', '-o', 'json'], io);
  const { kind, kubernetes } = JSON.parse(io.out()) as {
    kind: string;
    kubernetes: { default: string; versions: { kubernetes: string }[] };
  };
  expect([kind, kubernetes.versions.map((each) => each.kubernetes)]).toEqual(['Version', expect.arrayContaining([kubernetes.default])]);
});

test('fish does not take the options that it is to offer for its own', async () => {
  const io = fakeIo({ interactive: false });
  await main(['completion', 'fish'], io);
  expect(io.out()).toContain('string join -- ');
});
