import { execFileSync, spawn } from 'node:child_process';
import {
  chmodSync,
  existsSync,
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
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import type { EngineEvent } from '../../../src/engine/events.ts';
import { execute, type Outcome } from '../../../src/engine/execute.ts';
import { digestOf, makePlan } from '../../../src/engine/plan.ts';
import { KEPT, NEVER, parseState } from '../../../src/engine/state.ts';
import type { Action, Desired, Step, UnitAction, WaitAction } from '../../../src/engine/step.ts';
import { shellHost, type ShellHost } from '../../helpers/shell-host.ts';
import { desiredOf, stepOf, type Spelt } from '../../helpers/spelt.ts';

let root: string;
let host: ShellHost;
let events: EngineEvent[];
let stop: AbortController;
const owner = `${process.getuid!()}:${process.getgid!()}`;

/** Says that the unit is loaded and runs as process 1, and writes down what it is told to do. */
const SYSTEMCTL = `#!/bin/sh
[ "$3" != InvocationID ] || { echo "InvocationID=$(cat ROOT/starts/"$4" 2>/dev/null)"; exit; }
[ "$3" != NRestarts ] || : >ROOT/counted
case $1 in
is-active) [ "$2" = --quiet ] || cat ROOT/states/"$2" 2>/dev/null || echo active ;;
show) printf 'LoadState=loaded\\nNeedDaemonReload=no\\nFragmentPath=\\nActiveState=active\\nMainPID=%s\\n' "$(cat ROOT/pid 2>/dev/null || echo 1)" ;;
daemon-reload | restart) echo "$* with $(cat ROOT/etc/settings)" >>ROOT/log ;;
esac
[ "$1" != restart ] || [ ! -e ROOT/needs ] || [ -e "$(cat ROOT/needs)" ] || { echo "Unit $3 not found." >&2; exit 5; }
`;

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'slipway-change-'));
  for (const directory of ['bin', 'etc', 'starts', 'states']) mkdirSync(join(root, directory));
  writeFileSync(join(root, 'bin/systemctl'), SYSTEMCTL.replaceAll('ROOT', root));
  chmodSync(join(root, 'bin/systemctl'), 0o755);
  host = shellHost('a', { root, run: 'this-run', bin: join(root, 'bin') });
  writeFileSync(join(root, 'etc/settings'), 'good', { mode: 0o640 });
  symlinkSync('version-1', join(root, 'etc/program'));
  writeFileSync(join(host.root, 'var/wanted'), 'aaaaaaaaaaaaaaaa a/settings\n');
  events = [];
  stop = new AbortController();
});
afterEach(() => rmSync(root, { recursive: true }));

const inEtc = (name: string): string => join(root, 'etc', name);
const step = (slug: string, action: Action): Step =>
  stepOf({
    id: `a/${slug}`,
    host: 'a',
    phase: 'p',
    summary: `do ${slug}`,
    reason: 'to be done',
    lane: 'rollout',
    change: 'a/daemon',
    action,
  });
const file = (name: string, text: string): Action => ({ kind: 'file', path: inEtc(name), mode: '0600', owner, content: { text } });
const unitOf = (name: string): UnitAction => ({
  kind: 'unit',
  name: `${name}.service`,
  path: `/etc/systemd/system/${name}.service`,
  digest: 'd1',
});
const unit = unitOf('daemon');
/** It serves as long as its settings are good. */
const gate = (condition = `grep -q good ${inEtc('settings')}`): WaitAction => ({ kind: 'wait', condition, timeoutSeconds: 1 });

/** Everything that a daemon runs from, then its start, then a look at whether it serves. */
const change = (settings: string, last = gate()): Step[] => [
  step('settings', file('settings', settings)),
  step('new', file('new', 'was not there')),
  step('program', { kind: 'link', path: inEtc('program'), target: 'version-2' }),
  step('unit', unit),
  step('serves', last),
];

async function play(steps: readonly Step[]): Promise<Outcome> {
  return execute(
    { digest: digestOf(steps), phases: [], steps },
    {
      run: 'this-run',
      runner: async () => host,
      materials: { bytes: async (ref) => Buffer.from(ref), archive: async () => Promise.reject(new Error('no archives here')) },
      local: {},
      stop: stop.signal,
      stopHost: () => writeFileSync(join(host.root, 'run/stop'), ''),
      emit: (event) => void events.push(event),
    },
  );
}

const now = (): object => ({
  settings: readFileSync(inEtc('settings'), 'utf8'),
  mode: (statSync(inEtc('settings')).mode & 0o777).toString(8),
  new: existsSync(inEtc('new')),
  program: readlinkSync(inEtc('program')),
});
const BEFORE = { settings: 'good', mode: '640', new: false, program: 'version-1' };
const AFTER = { settings: 'good too', mode: '600', new: true, program: 'version-2' };
const told = (): string[] => readFileSync(join(root, 'log'), 'utf8').trim().split('\n');
const recorded = (id: string): string =>
  readFileSync(join(host.root, 'var/wanted'), 'utf8')
    .trim()
    .split('\n')
    .filter((line) => line.endsWith(` ${id}`))
    .at(-1)!
    .split(' ')[0]!;

describe('a change that is cut short by a power failure', () => {
  const rollback = (): string => join(host.root, 'var/change/rollback');
  const bootUnit = (): string => join(host.root, 'units/multi-user.target.wants/slipway-rollback.service');
  const boot = () => execFileSync('sh', [rollback()], { env: { ...process.env, PATH: `${join(root, 'bin')}:${process.env['PATH']}` } });
  const killedAtGate = (more: Partial<WaitAction> = {}) => play(change('good too', { ...gate('kill -KILL 0'), ...more }));

  test('is rolled back at boot, with the record of its steps', async () => {
    await killedAtGate();
    expect([now(), existsSync(bootUnit())]).toEqual([AFTER, true]);
    boot();
    expect([now(), recorded('a/settings'), recorded('a/new')]).toEqual([BEFORE, 'aaaaaaaaaaaaaaaa', NEVER]);
    expect([existsSync(bootUnit()), existsSync(rollback())]).toEqual([false, false]);
  });

  test('stays where it cannot be rolled back any more', async () => {
    await killedAtGate({ irreversible: 'true' });
    boot();
    expect([now(), existsSync(bootUnit())]).toEqual([AFTER, false]);
  });

  test.each(['good too', 'bad'])('leaves nothing for the next boot once it has ended with %s settings', async (settings) => {
    await play(change(settings));
    expect([existsSync(bootUnit()), existsSync(rollback())]).toEqual([false, false]);
  });
});

describe('a change', () => {
  test('counts restarts from before the first look of its gate', async () => {
    await play(change('good too', gate(`[ -e ${join(root, 'counted')} ]`)));
    expect(now()).toEqual(AFTER);
  });

  test('is one script, and stays when it serves', async () => {
    const outcome = await play(change('good too'));
    expect([outcome.failures, outcome.done, host.stats.roundTrips]).toEqual([[], 5, 1]);
    expect(now()).toEqual(AFTER);
    expect(existsSync(join(host.root, 'var/change'))).toBe(false);
  });

  test('is put back with everything that it replaced when it does not serve; what ran before is started again, and looked at', async () => {
    const outcome = await play([...change('bad'), step('after', { kind: 'script', script: `: >${inEtc('after')}` })]);
    expect(now()).toEqual(BEFORE);
    expect(told()).toEqual([
      'daemon-reload with bad',
      'restart --no-block daemon.service with bad',
      'daemon-reload with good',
      'restart --no-block daemon.service with good',
    ]);
    expect(outcome.failures.map(({ step: { id }, putBack }) => [id, putBack])).toEqual([['a/serves', 'serving']]);
    expect([outcome.done, outcome.undone, outcome.skipped]).toEqual([0, 4, 1]);
    const undone = events.flatMap((event) => (event.code === 'step.undone' ? [event.step.id] : []));
    expect(undone).toEqual(['a/settings', 'a/new', 'a/program', 'a/unit']);
    // Nobody takes it for drift: the host was not brought to it.
    expect([recorded('a/settings'), recorded('a/new')]).toEqual(['aaaaaaaaaaaaaaaa', '0000000000000000']);
    expect(existsSync(inEtc('after'))).toBe(false);
  });

  test('that was put back leaves no record of what was new, which would be missed as if hands had taken it', async () => {
    await play(change('bad'));
    const { recorded } = parseState(`@record\n${readFileSync(join(host.root, 'var/wanted'), 'utf8')}`, []);
    expect(recorded).toEqual({ 'a/settings': 'aaaaaaaaaaaaaaaa' });
  });

  test('takes back a daemon too that has started again by itself before its turn, and no other', async () => {
    const starting = step('starting', { kind: 'script', script: `for u in daemon hasty; do echo 2 >${root}/starts/$u.service; done` });
    await play([starting, ...change('bad'), ...['hasty', 'patient'].map((name) => step(name, unitOf(name)))]);
    expect(told().at(-1)).toBe('restart --no-block daemon.service hasty.service with good');
  });

  test('takes back a daemon that was starting when it began, and starts none that was stopped', async () => {
    for (const state of ['activating', 'inactive']) writeFileSync(join(root, `states/${state}.service`), state);
    await play([...change('bad'), ...['activating', 'inactive'].map((name) => step(name, unitOf(name)))]);
    expect(told().at(-1)).toBe('restart --no-block daemon.service activating.service with good');
  });

  test('restarts on its way back what it had restarted, with the clients, and nothing that it had left running', async () => {
    const digest = 'what-it-runs-with';
    const { pid } = spawn('sleep', ['60'], { env: { ...process.env, SLIPWAY_INPUTS: digest } });
    writeFileSync(join(root, 'pid'), String(pid));
    const steps = change('bad');
    steps.splice(
      3,
      1,
      step('spared', { ...unitOf('spared'), digest, clients: ['spared-client.service'] }),
      step('unit', { ...unit, digest: 'what-nothing-runs-with', clients: ['client.service'] }),
    );
    await play(steps).finally(() => process.kill(pid!));
    expect(told().slice(-2)).toEqual(['daemon-reload with good', 'restart --no-block daemon.service client.service with good']);
  });

  test('tells when what ran before does not serve either', async () => {
    const outcome = await play(change('bad', gate('echo never; false')));
    expect(now()).toEqual(BEFORE);
    expect(outcome.failures.map(({ putBack, evidence }) => [putBack, evidence])).toEqual([['broken', expect.stringContaining('never')]]);
  });

  test('does not speak of what ran before where systemd does not start that: a unit whose file had been deleted', async () => {
    writeFileSync(join(root, 'needs'), inEtc('new'));
    const { failures } = await play(change('bad'));
    expect(now()).toEqual(BEFORE);
    expect(failures.map(({ putBack, evidence }) => [putBack, evidence])).toEqual([
      ['unstartable', expect.stringContaining('Unit daemon.service not found.')],
    ]);
  });

  test('does not say that it serves again where only the last of its gates does', async () => {
    const { failures } = await play([...change('bad', gate('false')), step('other', gate('true'))]);
    expect(failures.map(({ putBack }) => putBack)).toEqual(['broken']);
  });

  test.each([
    ['stays where what ran before could not run any more', 'true', 'irreversible', AFTER],
    ['is put back until then', 'false', 'broken', BEFORE],
  ])('%s', async (_, irreversible, putBack, left) => {
    const { failures } = await play(change('good too', { ...gate('false'), irreversible }));
    expect([failures[0]!.putBack, now()]).toEqual([putBack, left]);
  });

  test.each([
    ['stays where the way back would restart what cannot be spared', 'daemon.service', 'true', 'indispensable', AFTER],
    ['is put back where that can be spared', 'daemon.service', 'false', 'broken', BEFORE],
    ['is put back where that is left running', 'other.service', 'true', 'broken', BEFORE],
  ])('%s', async (_, unit, condition, putBack, left) => {
    const { failures } = await play(change('good too', { ...gate('false'), indispensable: { unit, condition } }));
    expect([failures[0]!.putBack, now()]).toEqual([putBack, left]);
  });

  test('is judged by what its gate had noted before anything was replaced', async () => {
    const noted = `${KEPT}/noted`;
    const last: Action = { ...gate(`[ "$(cat ${noted})" = good ]`), before: `cat ${inEtc('settings')} >${noted}` };
    expect((await play(change('good too', last))).failures).toEqual([]);
    expect(now()).toEqual(AFTER);
  });

  test('tells the last words of a unit that runs, when the gate names it', async () => {
    writeFileSync(join(root, 'bin/journalctl'), '#!/bin/sh\necho "$* of its log"\n', { mode: 0o755 });
    const last: Action = { ...gate('echo daemon.service runs, and nobody hears of it; false'), units: ['daemon.service', 'other.service'] };
    const [failure] = (await play(change('bad', last))).failures;
    expect(failure!.evidence).toMatch(/ its last log lines:\n.* -u daemon.service of its log$/m);
    expect(failure!.evidence).not.toContain('other.service');
  });

  test('that fails before anything was restarted restarts nothing', async () => {
    mkdirSync(inEtc('new/full'), { recursive: true });
    const outcome = await play(change('bad'));
    expect(outcome.failures.map(({ step: { id }, putBack }) => [id, putBack])).toEqual([['a/new', 'untouched']]);
    expect(now()).toEqual({ ...BEFORE, new: true });
    expect(told()).toEqual(['daemon-reload with good']);
    expect(lstatSync(inEtc('new')).isDirectory()).toBe(true);
  });

  test.each([
    ['bad', BEFORE],
    ['good too', AFTER],
  ])('goes on to its end, whichever it is, when nobody is connected any more: %s', async (settings, end) => {
    const go = join(root, 'go');
    const steps = change(settings);
    steps.splice(3, 0, step('pause', { kind: 'script', script: `: >${join(root, 'paused')}; until [ -e ${go} ]; do sleep 0.02; done` }));
    const playing = play(steps);
    while (!existsSync(join(root, 'paused'))) await setTimeout(10);
    host.loseConnection('deaf');
    writeFileSync(go, '');
    expect((await playing).failures.length).toBeGreaterThan(0);
    // The script's own file goes when it ends.
    while (readdirSync(join(host.root, 'run/running')).length > 0) await setTimeout(10);
    expect(now()).toEqual(end);
  });

  test('that has begun is finished when the run is stopped, and no other is begun', async () => {
    const steps = change('good too');
    steps[1] = step('new', {
      kind: 'script',
      script: `: >${inEtc('new')}; until [ -e ${join(host.root, 'run/stop')} ]; do sleep 0.02; done`,
    });
    const next = step('next', { kind: 'script', script: `: >${inEtc('next')}` });
    const playing = play([...steps, { ...next, change: 'a/next' }]);
    while (!existsSync(inEtc('new'))) await setTimeout(10);
    stop.abort();
    const outcome = await playing;
    expect([outcome.done, outcome.stopped, existsSync(inEtc('next'))]).toEqual([5, true, false]);
    expect(now()).toEqual(AFTER);
  });

  test('begins when everything is done that any of its steps needs', () => {
    const desired = (id: string, rest: Partial<Spelt<Desired>> = {}): Desired =>
      desiredOf({
        id,
        host: id.split('/')[0]!,
        summary: id,
        action: { kind: 'script', script: ':' },
        ...rest,
      });
    const inside = { lane: 'rollout', change: 'a/daemon' } as const;
    const { steps } = makePlan(
      {
        phases: [
          {
            id: 'p',
            title: 'P',
            summary: '',
            plan: () => [
              desired('operator/key'),
              desired('b/gate'),
              desired('a/key', { ...inside, needs: ['operator/key'] }),
              desired('a/unit', { ...inside, needs: ['a/key', 'b/gate'] }),
              desired('c/after', { needs: ['a/unit'] }),
            ],
          },
        ],
      },
      {},
      {},
    );
    expect(Object.fromEntries(steps.map(({ id, needs }) => [id, needs]))).toEqual({
      'operator/key': [],
      'b/gate': [],
      'a/key': ['operator/key', 'b/gate'],
      'a/unit': [],
      'c/after': ['a/unit'],
    });
  });
});
