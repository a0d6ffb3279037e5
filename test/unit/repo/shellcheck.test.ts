import { mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { execa } from 'execa';
import { apply } from '../../../playbooks/apply.ts';
import { packageRoot } from '../../../src/base/package-root.ts';
import { stepsBatch } from '../../../src/engine/batch.ts';
import { stampScript } from '../../../src/engine/lock.ts';
import { makePlan } from '../../../src/engine/plan.ts';
import { inspectScript } from '../../../src/engine/state.ts';
import { factsScript } from '../../../src/facts/script.ts';
import { contextOf } from '../phases/context.ts';
import { everyScript } from '../phases/scripts.ts';

/** What shellcheck warns of and is meant so, or cannot be known by a part of a script. */
const meant: Readonly<Record<string, string>> = {
  SC1010: '`done` is a word of reports',
  SC2034: 'names that take what nobody wants of a line',
  SC2043: 'lists that have a single word here',
  SC2046: 'options of iptables that were kept are several words; the endpoints of etcd are one',
  SC2069: 'what a command says of its failure is wanted alone',
  SC2154: 'names that the script around it has given',
  SC2174: 'directories above have their modes',
  SC2209: 'values that are called like commands',
  SC2254: 'patterns that the caller gives',
  SC3013: '-ef is in every shell that is somebody’s /bin/sh',
};

/** The files of hosts that are scripts, for a cluster with these settings. */
function installed(spec: string): [string, string][] {
  const context = contextOf(spec);
  return makePlan(apply, context, context.states).steps.flatMap(({ action }): [string, string][] =>
    action.kind === 'file' && 'text' in action.content && action.content.text.startsWith('#!') ? [[action.path, action.content.text]] : [],
  );
}

/** The text of all that is sent to hosts and run there, each once. */
async function scripts(): Promise<Map<string, string>> {
  const request = {
    roots: ['/opt/slipway'],
    directories: ['/etc'],
    units: ['kubelet.service'],
    users: ['etcd'],
    sysctls: ['vm.swappiness'],
    probes: {},
    questions: {},
  };
  const directory = { kind: 'directory', path: '/opt/x', mode: '0755', owner: 'root:root' } as const;
  const step = { id: 'w-1/x/y', host: 'w-1', phase: 'x', lane: 'main', summary: '', reason: '', needs: [], change: 'x', action: directory };
  const batch = await stepsBatch([step as never], { run: 'x', token: 'x', bytes: async () => undefined });
  const all: [string, string][] = [
    ['facts', factsScript({ peers: ['10.0.0.1'] })],
    ['state', inspectScript(request)],
    ['stamp', stampScript],
    ['steps', batch.script],
    ...installed(''),
    ...installed('  network: { forwarding: accept }'),
    ...installed('  backup: { recipients: [age1zvkyg2lqzraa2lnjvqej32nkuu0ues2s82hzrye869xeexvn73equnujwj] }'),
    ...installed(
      '  backup: { recipients: [age1zvkyg2lqzraa2lnjvqej32nkuu0ues2s82hzrye869xeexvn73equnujwj], to: [{ s3: { endpoint: "http://a", bucket: abc, credentialsFile: a } }] }',
    ),
    ...everyScript('-x'),
  ];
  return new Map(all.map(([name, text]) => [text, name]));
}

const options = ['--severity=warning', '--format=gcc', ...Object.keys(meant).map((code) => `--exclude=${code}`)];

test.each(['sh', 'bash'])('shellcheck has nothing to say of the scripts for %s as they stand in files', async (shell) => {
  const cwd = packageRoot();
  const inFolder = async (folder: string): Promise<string[]> =>
    (await readdir(join(cwd, folder), { recursive: true })).map((file) => join(folder, file));
  const files = [...(await inFolder('templates/scripts')), ...(await inFolder('test/helpers'))].filter((file) =>
    file.endsWith(`.${shell}`),
  );
  expect(files.length).toBeGreaterThan(0);
  const { stdout } = await execa('shellcheck', [`--shell=${shell}`, ...options, ...files], { cwd, reject: false });
  expect(stdout.split('\n').filter(Boolean)).toEqual([]);
});

test('shellcheck has nothing to say of what hosts run', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'slipway-shellcheck-'));
  try {
    const all = [...(await scripts())].map(([text, name], i) => ({ file: `${String(i)}-${name.replaceAll(/[^\w.-]+/g, '_')}`, text }));
    await Promise.all(all.map(({ file, text }) => writeFile(join(directory, file), text)));
    const { stdout } = await execa('shellcheck', ['--shell=sh', ...options, ...all.map(({ file }) => file)], {
      cwd: directory,
      reject: false,
    });
    expect(stdout.split('\n').filter(Boolean)).toEqual([]);
    expect(all.length).toBeGreaterThan(50);
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
});
