import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { stepsBatch, type Batch } from '../../../src/engine/batch.ts';
import type { Action } from '../../../src/engine/step.ts';
import { parseFacts } from '../../../src/facts/parse.ts';
import { factsScript } from '../../../src/facts/script.ts';
import { restoreFiles } from '../../../src/phases/reset/scripts.ts';
import { shellHost } from '../../helpers/shell-host.ts';
import { stepOf } from '../../helpers/spelt.ts';
import { contentsOf } from '../components/written.ts';
import { everyScript } from '../phases/scripts.ts';
import { contextOf } from '../phases/context.ts';

/** Those that our scripts use and that no shell has in itself. */
const tools = (
  'basename cat chgrp chmod chown comm cp cut date dd df dirname du env expr head id install ln ls mkdir mktemp mv nice nohup nproc od ' +
  'readlink realpath rm rmdir seq sha256sum sleep sort split stat sync tail tee timeout touch tr truncate tty uname uniq wc'
).split(' ');

/** Ubuntu has them in the place of GNU's since 25.10. */
const RUST = '/usr/bin/coreutils';

let root: string;
let bin: string;
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'slipway-rust-'));
  bin = join(root, 'bin');
  mkdirSync(bin);
  for (const tool of tools) symlinkSync(RUST, join(bin, tool));
});
afterEach(() => rmSync(root, { recursive: true }));

const batchOf = (actions: readonly Action[]): Promise<Batch> =>
  stepsBatch(
    actions.map((action, i) => stepOf({ id: `a/p/${i}`, host: 'a', phase: 'p', summary: '', reason: '', lane: 'main', action })),
    { run: 'this-run', token: 'x', bytes: async () => undefined },
  );

describe('with the tools that are written in Rust', () => {
  test('a host says of itself what it says with GNU’s', () => {
    const facts = (path: string): object => {
      const { stdout } = spawnSync('sh', ['-c', factsScript({ peers: ['127.0.0.1'] })], {
        encoding: 'utf8',
        env: { ...process.env, PATH: `${path}${process.env['PATH']}` },
      });
      const { clock, memory, disks, listening: _, uptime: _uptime, ...lasting } = parseFacts(stdout, 0);
      expect(Math.abs(clock.host - Date.now())).toBeLessThan(60_000);
      return { ...lasting, memory: memory.total, disks: disks.map(({ free: _free, ...disk }) => disk) };
    };
    expect(spawnSync(join(bin, 'stat'), ['--version'], { encoding: 'utf8' }).stdout).not.toContain('Free Software Foundation');
    expect(facts(`${bin}:`)).toEqual(facts(''));
  });

  test('there is every option that our scripts use', async () => {
    const file: Action = { kind: 'file', path: '/etc/x', mode: '0644', owner: 'x:x', content: { text: 'x' } };
    const texts = [
      factsScript({ peers: [] }),
      (await batchOf([file])).script,
      ...everyScript('-x').map(([, text]) => text),
      ...Object.values(contentsOf('cp-1')).filter((text) => text.startsWith('#!')),
    ].join('\n');
    const used = new Set(
      [...texts.matchAll(new RegExp(`(?<![\\w./$-]|images )(?:${tools.join('|')})(?: +--?[a-zA-Z][-\\w]*)+`, 'g'))].map(([found]) =>
        found.replaceAll(/ +/g, ' '),
      ),
    );
    /** Whatever else is wrong with the call: it has no operands, and asks for help. */
    const knows = (call: string): boolean => {
      const [tool = '', ...options] = call.split(' ');
      const { stderr } = spawnSync(join(bin, tool), [...options, '--help'], { cwd: root, input: '', encoding: 'utf8', timeout: 10_000 });
      return !/unexpected argument|wasn't expected|unrecognized option|invalid option/i.test(stderr);
    };
    expect(knows('stat --no-such-option')).toBe(false);
    expect([...used].filter((call) => !knows(call))).toEqual([]);
    expect([...used]).toEqual(expect.arrayContaining(['rm -rf --one-file-system', 'mv -fT', 'stat -c']));
  });

  test('steps are done, and a host is given back as it was', async () => {
    const host = shellHost('a', { root, run: 'this-run', bin });
    const etc = join(root, 'etc');
    const at = (name: string): string => join(etc, name);
    mkdirSync(at('containerd/certs.d'), { recursive: true });
    writeFileSync(at('settings'), 'before', { mode: 0o640 });
    const listed = (): string =>
      spawnSync('find', [etc, '-printf', '%P %y %m %l\n'], { encoding: 'utf8' }).stdout.split('\n').sort().join('\n');
    const before = listed();
    const owner = `${process.getuid!()}:${process.getgid!()}`;
    const file = (path: string, text: string): Action => ({ kind: 'file', path: at(path), mode: '0600', owner, content: { text } });
    const directory = (path: string): Action => ({ kind: 'directory', path: at(path), mode: '0755', owner });
    const actions: Action[] = [
      file('settings', 'x'.repeat(100_000)),
      directory('pki'),
      file('pki/key', 'a key'),
      { kind: 'link', path: at('program'), target: 'version-2' },
      directory('containerd'),
      directory('containerd/certs.d'),
      directory('containerd/certs.d/docker.io'),
      file('containerd/certs.d/docker.io/hosts.toml', 'ours'),
    ];
    const { script, stdin } = await batchOf(actions);
    const { stdout } = await host.run(script, { stdin: stdin as Buffer });
    expect(stdout.match(/^@x done \d$/gm)).toHaveLength(actions.length);
    expect([readFileSync(at('settings'), 'utf8').length, readFileSync(at('pki/key'), 'utf8')]).toEqual([100_000, 'a key']);

    // What somebody else has put beside ours stays.
    mkdirSync(at('containerd/certs.d/registry.example.com'));
    writeFileSync(at('containerd/certs.d/registry.example.com/hosts.toml'), 'theirs');
    const { stderr } = await host.run(restoreFiles(contextOf()).replaceAll('/etc/containerd', at('containerd')));
    expect(stderr).toBe('');
    expect(readFileSync(at('containerd/certs.d/registry.example.com/hosts.toml'), 'utf8')).toBe('theirs');
    rmSync(at('containerd/certs.d/registry.example.com'), { recursive: true });
    expect([listed(), readFileSync(at('settings'), 'utf8')]).toEqual([before, 'before']);
  });
});
