import { execFileSync, spawnSync } from 'node:child_process';
import {
  existsSync,
  linkSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { sha256Of } from '../../../src/base/digest.ts';
import { sh } from '../../../src/base/quote.ts';
import { shellFor } from '../../../src/engine/actions/index.ts';
import { readReports, stepsBatch, type Report } from '../../../src/engine/batch.ts';
import { NEVER, RUN, VAR, WANTS } from '../../../src/engine/state.ts';
import type { Action, Step, StepId } from '../../../src/engine/step.ts';
import { stepOf } from '../../helpers/spelt.ts';

let root: string;
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'slipway-batch-'));
  for (const directory of ['run/running', 'var/before', 'etc', 'bin']) mkdirSync(join(root, directory), { recursive: true });
  writeFileSync(join(root, 'run/token'), 'this-run\n');
});
afterEach(() => rmSync(root, { recursive: true }));

const owner = `${process.getuid!()}:${process.getgid!()}`;

function step(id: string, action: Action): Step {
  return stepOf({ id, host: 'h', phase: 'p', summary: id, reason: 'missing', lane: 'main', action });
}

const file = (path: string, text: string, mode = '0600'): Action => ({
  kind: 'file',
  path: join(root, path),
  mode,
  owner,
  content: { text },
});

/** Runs the script of a batch under a real shell, with the host's directories moved below a temporary one. */
async function run(
  actions: readonly Action[],
  { shell = 'sh', as = 'this-run', lost = 0, kept = true, undoes = [] as string[] } = {},
): Promise<{ reports: Report[]; code: number }> {
  const batch = await stepsBatch(
    actions.map((action, i) => ({ ...step(`s${i}`, action), undoes: undoes as StepId[] })),
    { run: as, token: 'tok', bytes: async (ref) => (kept ? Buffer.from(`bytes of ${ref}`) : undefined) },
  );
  const input = batch.stdin as Buffer;
  const script = batch.script
    .replaceAll(RUN, join(root, 'run'))
    .replaceAll(VAR, join(root, 'var'))
    .replaceAll(WANTS, join(root, 'wants'))
    .replaceAll('/run/systemd/', join(root, 'systemd/'));
  const { stdout, status } = spawnSync(shell, ['-c', script], {
    input: input.subarray(0, input.length - lost),
    encoding: 'utf8',
    env: { ...process.env, PATH: `${join(root, 'bin')}:${process.env['PATH']}` },
  });
  return {
    reports: stdout
      .split('\n')
      .filter(Boolean)
      .flatMap((line) => readReports(line, 'tok')),
    code: status ?? 255,
  };
}

const outcomes = (reports: readonly Report[]): string[] =>
  reports.flatMap((report) => (report.kind === 'output' ? [] : [`${report.kind} ${report.index}`]));

describe.each(['dash', 'bash'])('a batch of steps under %s', (shell) => {
  test('writes files with their final mode and exact bytes, in order, and reports each', async () => {
    const awkward = `first\n$(not run) 'quotes' "and" \\ backslash\n\nno end`;
    const { reports } = await run(
      [{ kind: 'directory', path: join(root, 'etc/d'), mode: '0750', owner }, file('etc/d/a', awkward), file('etc/d/b', 'two\n', '0640')],
      { shell },
    );
    expect(outcomes(reports)).toEqual(['started 0', 'done 0', 'started 1', 'done 1', 'started 2', 'done 2']);
    expect(readFileSync(join(root, 'etc/d/a'), 'utf8')).toBe(awkward);
    expect(readFileSync(join(root, 'etc/d/b'), 'utf8')).toBe('two\n');
    expect(statSync(join(root, 'etc/d')).mode & 0o777).toBe(0o750);
    expect(statSync(join(root, 'etc/d/a')).mode & 0o777).toBe(0o600);
    expect(statSync(join(root, 'etc/d/b')).mode & 0o777).toBe(0o640);
  });

  test('writes an empty file, alone and among others', async () => {
    await run([file('etc/a', '')], { shell });
    await run([file('etc/b', ''), file('etc/c', 'all of it')], { shell });
    expect(['a', 'b', 'c'].map((name) => readFileSync(join(root, 'etc', name), 'utf8'))).toEqual(['', '', 'all of it']);
  });

  test('keeps a key from others where its directory has a default ACL that lets all read', async () => {
    execFileSync('setfacl', ['--default', '--modify', 'group::r,other::r', join(root, 'etc')]);
    await run([file('etc/key', 'secret')], { shell });
    expect(statSync(join(root, 'etc/key')).mode & 0o777).toBe(0o600);
  });

  test('stops at the first failure, says which, and keeps what the step said', async () => {
    const { reports } = await run([{ kind: 'script', script: 'echo about to fail; false; echo not reached' }, file('etc/never', 'x')], {
      shell,
    });
    expect(outcomes(reports)).toEqual(['started 0', 'failed 0']);
    expect(reports).toContainEqual({ kind: 'output', text: 'about to fail' });
    expect(reports).not.toContainEqual({ kind: 'output', text: 'not reached' });
    expect(existsSync(join(root, 'etc/never'))).toBe(false);
    expect(readFileSync(join(root, 'var/journal.ndjson'), 'utf8')).toBe(
      ['started', 'failed'].map((result) => `{"run":"this-run","step":"s0","result":"${result}"}\n`).join(''),
    );
  });

  test('writes nothing when its input does not arrive whole, and leaves nothing of it behind', async () => {
    const { reports, code } = await run([file('etc/a', 'first\n'), file('etc/b', 'second\n')], { shell, lost: 1 });
    expect(outcomes(reports)).toEqual([]);
    expect(code).toBe(1);
    expect(readdirSync(join(root, 'etc'))).toEqual([]);
    expect(readdirSync(join(root, 'run')).sort()).toEqual(['running', 'steps', 'token']);
  });

  test('keeps what was there before the first write, once', async () => {
    writeFileSync(join(root, 'etc/theirs'), 'theirs');
    await run([file('etc/theirs', 'ours')], { shell });
    await run([file('etc/theirs', 'ours again')], { shell });
    expect(readFileSync(join(root, 'etc/theirs'), 'utf8')).toBe('ours again');
    expect(readFileSync(join(root, 'var/before/files', root, 'etc/theirs'), 'utf8')).toBe('theirs');
    expect(readFileSync(join(root, 'var/owned'), 'utf8')).toBe(`${join(root, 'etc/theirs')}\n`);
  });

  test.each(['coreutils', 'another'])(
    'has on the disk what reset needs before it replaces a file, and the record at its end, with the dd of %s',
    async (maker) => {
      const theirs = join(root, 'etc/theirs');
      writeFileSync(theirs, 'theirs');
      writeFileSync(join(root, 'bin/sync'), `#!/bin/sh\necho "$* while it is $(cat ${theirs})" >>${root}/flushed`, { mode: 0o755 });
      const dd = `case $* in --version) echo 'dd (${maker}) 1'; exit ;; *' conv=fsync '*) all=$*; sync "\${all##* of=}" ;; esac; exec /bin/dd "$@"`;
      writeFileSync(join(root, 'bin/dd'), `#!/bin/sh\n${dd}`, { mode: 0o755 });
      await run([file('etc/theirs', 'ours')], { shell });
      expect(readFileSync(join(root, 'flushed'), 'utf8').replaceAll(root, '').trim().split('\n')).toEqual([
        '/var/before/files/etc/theirs while it is theirs',
        '/var/owned while it is theirs',
        '/etc/.theirs.slipway-new while it is theirs',
        '/var/wanted while it is ours',
      ]);
    },
  );

  test('forgets the steps that a step undoes, once that is done', async () => {
    const undoes = ['h/a/file/100%s', 'h/a/unit'];
    await run([{ kind: 'script', script: sh`false` }], { shell, undoes });
    await run([{ kind: 'script', script: sh`true` }], { shell, undoes });
    expect(readFileSync(join(root, 'var/wanted'), 'utf8').split('\n')).toEqual([
      ...undoes.map((id) => `${NEVER} ${id}`),
      expect.stringMatching(/ s0$/),
      '',
    ]);
  });

  test('flushes once for new paths in a row, before the first is made; not for what is there, units, or what comes after other work', async () => {
    mkdirSync(join(root, 'etc/systemd/system'), { recursive: true });
    writeFileSync(join(root, 'etc/theirs'), 'theirs');
    const fake = `#!/bin/sh\n[ "$1" != ${root}/var/owned ] || echo $(cat "$1") / $(ls ${root}/etc) >>${root}/flushed`;
    writeFileSync(join(root, 'bin/sync'), fake, { mode: 0o755 });
    const row = ['a', 'theirs', 'systemd/system/x.service', 'b'].map((name) => file(`etc/${name}`, 'ours'));
    await run([...row, { kind: 'script', script: 'false' }, file('etc/c', 'ours'), file('etc/d', 'ours')], { shell });
    expect(readFileSync(join(root, 'flushed'), 'utf8').replaceAll(`${root}/etc/`, '').trim().split('\n')).toEqual([
      'a b / systemd theirs',
      'a b theirs / a systemd theirs',
      'a b theirs systemd/system/x.service / a systemd theirs',
    ]);
    expect(readFileSync(join(root, 'var/before/files', root, 'etc/theirs'), 'utf8')).toBe('theirs');
  });

  test('notes a fact of before once, and takes no other for it that begins alike', async () => {
    const notes = ['a.b_c=1', 'a.b=2', 'a.b=3', 'a.b.c=4', 'd', 'd'].map((entry) => sh`note sysctls ${entry}`);
    await run([{ kind: 'script', script: notes.join('\n') }]);
    expect(readFileSync(join(root, 'var/before/sysctls'), 'utf8')).toBe('a.b_c=1\na.b=2\na.b.c=4\nd\n');
  });

  test('notes how a unit was that has a file, and asks systemd about no other', async () => {
    const systemctl = 'case $1 in is-enabled) echo enabled ;; is-active) echo active ;; esac';
    writeFileSync(join(root, 'bin/systemctl'), `#!/bin/sh\n${systemctl}`, { mode: 0o755 });
    mkdirSync(join(root, 'systemd/generator.late'), { recursive: true });
    writeFileSync(join(root, 'systemd/generator.late/theirs.service'), '');
    await run([{ kind: 'script', script: 'note units theirs.service; note units none.service; note units theirs.service' }]);
    expect(readFileSync(join(root, 'var/before/units'), 'utf8')).toBe('theirs.service enabled active\nnone.service\n');
  });

  test('leaves no part of a path for reset to remove, when the disk takes only that', async () => {
    const full = `${'/'.repeat(1024 - `${root}/etc`.length - 1)}\n`;
    writeFileSync(join(root, 'var/owned'), full);
    // Its blocks are of 1024 bytes in bash, and of 512 in dash.
    const script = `trap '' XFSZ; ulimit -f ${shell === 'bash' ? 1 : 2}; own ${root}/etc/new`;
    expect(outcomes((await run([{ kind: 'script', script }], { shell })).reports)).toEqual(['started 0', 'failed 0']);
    expect(readFileSync(join(root, 'var/owned'), 'utf8')).toBe(full);
  });

  describe('with bytes that only the host has', () => {
    const key = (): Action => ({ ...file('etc/key', ''), content: { ref: 'key:h/k', sha256: sha256Of('secret') } }) as Action;

    test('puts mode and owner back, and leaves other names of the file alone', async () => {
      writeFileSync(join(root, 'etc/key'), 'secret', { mode: 0o644 });
      linkSync(join(root, 'etc/key'), join(root, 'etc/other'));
      const { reports } = await run([key(), file('etc/next', 'next')], { shell, kept: false });
      expect(outcomes(reports)).toEqual(['started 0', 'done 0', 'started 1', 'done 1']);
      expect([readFileSync(join(root, 'etc/key'), 'utf8'), statSync(join(root, 'etc/key')).mode & 0o777]).toEqual(['secret', 0o600]);
      expect(statSync(join(root, 'etc/other')).mode & 0o777).toBe(0o644);
      expect(readFileSync(join(root, 'etc/next'), 'utf8')).toBe('next');
    });

    test.each<[string, () => void]>([
      ['other bytes', () => writeFileSync(join(root, 'etc/key'), 'another')],
      ['a link', () => (writeFileSync(join(root, 'etc/away'), 'secret'), symlinkSync('away', join(root, 'etc/key')))],
      ['nothing', () => undefined],
    ])('fails over %s, and leaves nothing behind', async (_, make) => {
      make();
      const before = readdirSync(join(root, 'etc'));
      const { reports } = await run([key()], { shell, kept: false });
      expect(outcomes(reports)).toEqual(['started 0', 'failed 0']);
      expect(reports).toContainEqual({
        kind: 'output',
        text: `${join(root, 'etc/key')} has changed meanwhile: run the same command again`,
      });
      expect(readdirSync(join(root, 'etc'))).toEqual(before);
    });
  });

  test('puts things of another kind right where it had put its own, and only there', async () => {
    const actions = (): Action[] => [
      file('etc/file', 'ours'),
      { kind: 'link', path: join(root, 'etc/link'), target: 'file' },
      { kind: 'directory', path: join(root, 'etc/directory'), mode: '0755', owner },
    ];
    await run(actions(), { shell });
    for (const name of ['file', 'link']) {
      rmSync(join(root, 'etc', name));
      mkdirSync(join(root, 'etc', name));
    }
    rmSync(join(root, 'etc/directory'), { recursive: true });
    symlinkSync('file', join(root, 'etc/directory'));
    expect(outcomes((await run(actions(), { shell })).reports)).toEqual([
      'started 0',
      'done 0',
      'started 1',
      'done 1',
      'started 2',
      'done 2',
    ]);
    const found = ['file', 'link', 'directory'].map((name) => lstatSync(join(root, 'etc', name)));
    expect([found[0]!.isFile(), found[1]!.isSymbolicLink(), found[2]!.isDirectory()]).toEqual([true, true, true]);

    mkdirSync(join(root, 'etc/theirs'));
    const { reports } = await run([file('etc/theirs', 'ours')], { shell });
    expect(reports).toContainEqual({ kind: 'output', text: `${join(root, 'etc/theirs')} is a directory: move it away` });
    expect(readdirSync(join(root, 'etc')).sort()).toEqual(['directory', 'file', 'link', 'theirs']);
  });

  test.each([true, false])('makes a directory that somebody else makes at the same moment (shared: %j)', (shared) => {
    const path = join(root, 'etc/both');
    const script = shellFor({ kind: 'directory', path, mode: '0700', owner, ...(shared ? { shared } : {}) }, []);
    // Between the look whether it is there and the removal of what is in its place.
    writeFileSync(path, '');
    const other = `set -e; own() { :; }; rm() { command rm "$2"; mkdir "$2"; command rm "$@"; }`;
    expect(spawnSync(shell, ['-c', `${other}\n${script}`]).status).toBe(0);
    expect(statSync(path).mode & 0o777).toBe(0o700);
  });

  test('keeps a link to a directory where others keep their data', async () => {
    mkdirSync(join(root, 'etc/disk'));
    symlinkSync('disk', join(root, 'etc/data'));
    const directory = (name: string): Action => ({ kind: 'directory', path: join(root, 'etc', name), mode: '0700', owner, shared: true });
    await run([directory('data')], { shell });
    expect([lstatSync(join(root, 'etc/data')).isSymbolicLink(), statSync(join(root, 'etc/disk')).mode & 0o777]).toEqual([true, 0o700]);
    symlinkSync('not-mounted', join(root, 'etc/away'));
    expect(outcomes((await run([directory('away')], { shell })).reports)).toEqual(['started 0', 'failed 0']);
    expect(lstatSync(join(root, 'etc/away')).isSymbolicLink()).toBe(true);
  });

  test('swaps a link, also one that points elsewhere', async () => {
    symlinkSync('old', join(root, 'etc/link'));
    const { reports } = await run([{ kind: 'link', path: join(root, 'etc/link'), target: 'new' }], { shell });
    expect(outcomes(reports)).toEqual(['started 0', 'done 0']);
    expect(execFileSync('readlink', [join(root, 'etc/link')], { encoding: 'utf8' })).toBe('new\n');
  });

  test.each<[string, (link: string) => void]>([
    ['nothing starts at boot yet', (link) => rmSync(dirname(link), { recursive: true })],
    ['a link leads to the file of somebody else', (link) => symlinkSync(join(root, 'run/token'), link)],
    ['a link leads nowhere', (link) => symlinkSync('gone', link)],
  ])('has a unit start at boot where %s', async (_, make) => {
    const [path, link] = [join(root, 'etc/slipway-test.service'), join(root, 'wants/slipway-test.service')];
    writeFileSync(path, '');
    writeFileSync(join(root, 'bin/systemctl'), '#!/bin/sh', { mode: 0o755 });
    mkdirSync(dirname(link));
    make(link);
    const { reports } = await run([{ kind: 'unit', name: basename(path), path, digest: 'd' }], { shell });
    expect(outcomes(reports)).toEqual(['started 0', 'done 0']);
    expect(readlinkSync(link)).toBe(path);
  });

  test('does nothing when another run has taken the host over, or was told to stop', async () => {
    expect(outcomes((await run([file('etc/a', 'x')], { shell, as: 'an-older-run' })).reports)).toEqual(['displaced 0']);
    writeFileSync(join(root, 'run/stop'), '');
    expect(outcomes((await run([file('etc/a', 'x')], { shell })).reports)).toEqual(['stopped 0']);
    expect(existsSync(join(root, 'etc/a'))).toBe(false);
  });

  test('waits for a condition, and explains with its last words when it does not come true', async () => {
    const flag = join(root, 'etc/flag');
    const { reports } = await run(
      [
        { kind: 'script', script: `( sleep 0.3; : >${flag} ) </dev/null >/dev/null 2>&1 &` },
        { kind: 'wait', condition: `[ -e ${flag} ] || { echo no flag yet; exit 1; }`, timeoutSeconds: 20 },
        { kind: 'wait', condition: 'echo it never comes; exit 1', timeoutSeconds: 0 },
      ],
      { shell },
    );
    expect(outcomes(reports)).toEqual(['started 0', 'done 0', 'started 1', 'done 1', 'started 2', 'failed 2']);
    expect(reports).toContainEqual({ kind: 'output', text: 'it never comes' });
  });

  test.each([
    ['a start that is under way', '7 a.service start waiting\n8 b.service start running', 0, 'start --job-mode=fail b.service\n'],
    [
      'all starts that are under way',
      '7 a.service start running\n8 b.service start running',
      0,
      'start --job-mode=fail a.service b.service\n',
    ],
    ['a pause where that start fails', '8 b.service start running', 1, 'start --job-mode=fail b.service\npause\n'],
    ['a pause, and starts nothing, where there is none', '7 a.service start waiting\n8 b.service stop running', 0, 'pause\n'],
  ])('between two looks at units waits for %s', async (_, jobs, code, expected) => {
    const calls = join(root, 'calls');
    const systemctl = `case $1 in list-jobs) echo '${jobs}' ;; start) echo "$*" >>${calls}; exit ${code} ;; esac`;
    writeFileSync(join(root, 'bin/systemctl'), `#!/bin/sh\n${systemctl}`, { mode: 0o755 });
    writeFileSync(join(root, 'bin/sleep'), `#!/bin/sh\necho pause >>${calls}`, { mode: 0o755 });
    const units = ['a.service', 'b.service'];
    const { reports } = await run([{ kind: 'wait', condition: `[ -e ${calls} ]`, timeoutSeconds: 20, units, followsStarts: true }], {
      shell,
    });
    expect(outcomes(reports)).toEqual(['started 0', 'done 0']);
    expect(readFileSync(calls, 'utf8')).toBe(expected);
  });

  /** Has a unit with 40 restarts of old, and `more` each time that systemd is asked. Gives the file that has a line for each of those times. */
  function restarting(more: number): string {
    const counts = join(root, 'counts');
    const systemctl = `case $2 in -p) echo >>${counts}; echo NRestarts=$((40 + ${more} * $(wc -l <${counts}))) ;; esac`;
    writeFileSync(join(root, 'bin/systemctl'), `#!/bin/sh\n${systemctl}`, { mode: 0o755 });
    return counts;
  }
  const waitFor = (condition: string): Action => ({ kind: 'wait', condition, timeoutSeconds: 20, units: ['a.service'], restarts: 12 });

  test('counts no restarts for what is so already', async () => {
    const counts = restarting(0);
    expect(outcomes((await run([waitFor('true')], { shell })).reports)).toEqual(['started 0', 'done 0']);
    expect(existsSync(counts)).toBe(false);
  });

  test('does not hold restarts of old against a unit', async () => {
    const counts = restarting(0);
    const { reports } = await run([waitFor(`[ "$(wc -l <${counts})" = 2 ]`)], { shell });
    expect(outcomes(reports)).toEqual(['started 0', 'done 0']);
  });

  test('gives up on one that goes on ending', async () => {
    restarting(12);
    expect((await run([waitFor('false')], { shell })).reports).toContainEqual({ kind: 'output', text: 'the unit keeps crashing' });
  });
});
