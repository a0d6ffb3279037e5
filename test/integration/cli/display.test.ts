import { rm } from 'node:fs/promises';
import { createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { afterAll, afterEach, beforeAll, describe, expect, test } from '@jest/globals';
import { nameOf, type EngineEvent } from '../../../src/engine/events.ts';
import type { Step } from '../../../src/engine/step.ts';
import { builtProgram } from '../../helpers/program.ts';
import { samplePlan } from '../../helpers/sample-plan.ts';
import { openTerminal, type Terminal } from '../../helpers/terminal.ts';

/** Shows the events that come over a socket as a run does. */
const PROGRAM = `
import { connect } from 'node:net';
import { createInterface } from 'node:readline';
import { processIo } from './src/cli/io.ts';
import { createRenderer } from './src/cli/render/create.ts';
import { stopOnInterrupt } from './src/cli/run/interrupt.ts';
import { guarded } from './src/cli/writer.ts';
const io = { ...processIo(), stderr: guarded(process.stderr) };
const renderer = await createRenderer(io, { verbose: false, onFault: (message) => io.stderr.write('FAULT ' + message + '\\n') });
stopOnInterrupt(io, { stopping: () => renderer.stopping(), logPath: '/logs/run.ndjson' });
for await (const line of createInterface({ input: connect(process.argv[2]) })) for (const event of JSON.parse(line)) renderer.handle(event);
await renderer.stop();
process.exit(0);
`;

const plan = samplePlan();

let program: string;
beforeAll(async () => {
  program = await builtProgram('display.mjs', PROGRAM);
});
afterAll(() => rm(program, { recursive: true, force: true }));

interface Display extends Terminal {
  /** All in one turn of the program, as a run announces its checks. */
  tell(...events: readonly EngineEvent[]): void;
  /** The run is over. */
  end(): void;
}

let display: Display;
let stop: () => void;
afterEach(async () => {
  await display.close();
  stop();
});

async function open(columns: number, { env = {}, piped = false }: { env?: Record<string, string>; piped?: boolean } = {}): Promise<void> {
  const path = join(program, `${columns}-${Math.trunc(performance.now())}.sock`);
  const server = createServer();
  const sockets: Socket[] = [];
  // Who left at once has closed it.
  server.once('connection', (socket) => sockets.push(socket.on('error', () => {})));
  await new Promise<void>((resolve) => server.listen(path, resolve));
  const command = [process.execPath, join(program, 'display.mjs'), path];
  const terminal = await openTerminal(
    piped ? ['sh', '-c', '"$@" 2>&1 | cat', 'sh', ...command] : command,
    { TERM: 'screen-256color', ...env },
    60_000,
    { columns, rows: 24 },
  );
  stop = () => (sockets[0]?.destroy(), server.close());
  display = {
    ...terminal,
    tell: (...events) => void sockets[0]!.write(`${JSON.stringify(events)}\n`),
    end: () => void sockets[0]!.end(),
  };
  while (sockets.length === 0) {
    const screen = await terminal.screen();
    if (screen.includes('exit code')) throw new Error(`the program ended before it was told anything:\n${screen}`);
    await pause(50);
  }
}

/** The screen when it shows this, without what depends on the machine's speed. */
async function picture(pattern: RegExp): Promise<string> {
  await display.until(pattern);
  return `\n${(await display.lines())
    .replaceAll(/(after|in) (?:\d+ min )?[\d.]+ s/g, '$1 N s')
    .replaceAll(/ {2}(?:\d+ min )?[\d.]+ s$/gm, '')
    .replaceAll(/, (?:a few seconds|about \d+ \w+) left/g, ', N left')}\n`;
}

const started = (step: Step): EngineEvent => ({ code: 'step.started', step: nameOf(step) });
const done = (step: Step): EngineEvent[] => [started(step), { code: 'step.done', step: nameOf(step), ms: 5 }];
const delivered = plan.steps.filter(({ lane }) => lane === 'delivery');
const on = (host: string): Step => delivered.find((step) => step.host === host)!;

/** In the middle of an installation: certificates are issued, and binaries on their way to two of three hosts. */
const halfway: EngineEvent[] = [
  { code: 'run.started', verb: 'apply', run: 'r', cluster: 'lab', hosts: ['cp-1', 'w-1', 'w-2'] },
  { code: 'plan.made', plan },
  { code: 'stage', stage: 'run' },
  ...plan.steps.slice(0, 11).flatMap(done),
  started(on('cp-1')),
  started(on('w-1')),
  { code: 'delivery', host: 'cp-1', phase: 'deliver-artifacts', sent: 31_000_000, size: 164_000_000 },
  { code: 'delivery', host: 'w-1', phase: 'deliver-artifacts', sent: 12_000_000, size: 96_000_000 },
];

/** In the very first picture all phases wait. */
const HALFWAY = /› Deliver.* 43 of 260 MB/;

describe('a run in a terminal', () => {
  test.each([60, 80, 200])('of %d columns', async (columns) => {
    await open(columns);
    display.tell(...halfway);
    expect(await picture(HALFWAY)).toMatchSnapshot();
    display.tell({
      code: 'warning',
      host: 'w-2',
      message: 'its clock is 3 seconds behind the others, which is not much but more than it should be',
    });
    expect(await picture(/warning/)).toMatchSnapshot();
    display.end();
    expect(await picture(/exit code 0/)).toMatchSnapshot();
    expect(await display.isCursorVisible()).toBe(true);
    // Nor is anything of it left above the screen.
    expect((await display.screen()).match(/Issue certificates/g)).toHaveLength(1);
  });

  test('that is resized while it goes on shows one picture, and not the remains of others', async () => {
    await open(80);
    display.tell(...halfway);
    const before = await picture(HALFWAY);
    let next = 12;
    for (const [columns, rows] of [
      [60, 24],
      [200, 50],
      [62, 24],
      [80, 24],
    ] as const) {
      await display.resize(columns, rows);
      display.tell(...done(plan.steps[next++]!));
      await display.until(HALFWAY);
    }
    display.tell({ code: 'delivery', host: 'w-1', phase: 'deliver-artifacts', sent: 13_000_000, size: 96_000_000 });
    const after = await picture(/44 of 260 MB/);
    expect(after.split('\n')).toHaveLength(before.split('\n').length);
    expect(after.match(/Issue certificates/g)).toHaveLength(1);
  });

  test('has colours, and none with NO_COLOR', async () => {
    await open(80);
    display.tell(...halfway);
    await display.until(HALFWAY);
    expect(await display.lines({ colours: true })).toContain('\u001b[32m✔');
    await display.close();
    stop();
    await open(80, { env: { NO_COLOR: '1' } });
    display.tell(...halfway);
    await display.until(HALFWAY);
    expect(await display.lines({ colours: true })).not.toContain('\u001b[');
  });

  test('loses a host, and says so where it happened', async () => {
    await open(80);
    const lost = on('w-1');
    const rest = plan.steps.filter(({ host, lane }) => host === 'w-1' && lane === 'main').slice(8);
    display.tell(...halfway, { code: 'step.failed', step: nameOf(lost), message: 'the connection to w-1 was lost', evidence: '' });
    display.tell(...rest.map((step): EngineEvent => ({ code: 'step.skipped', step: nameOf(step), because: lost.id })));
    expect(await picture(/✖ Deliver.*was lost/)).toMatchSnapshot();
    display.end();
    expect(await picture(/exit code 0/)).toMatchSnapshot();
  });

  test('answers the first Ctrl-C at once, and leaves at the second with what to do', async () => {
    await open(80);
    display.tell(...halfway);
    await display.until(HALFWAY);
    await display.press('C-c');
    expect((await picture(/again to exit/)).trimEnd()).toMatch(/\nFinishing 2 running steps; Ctrl-C again to exit now\.$/);
    await display.press('C-c');
    const left = await picture(/exit code 130/);
    expect(left.slice(left.indexOf('Finishing'))).toMatchSnapshot();
    expect(await display.isCursorVisible()).toBe(true);
  });

  test('shows the checks of the verification as they come', async () => {
    await open(80);
    const checks = ['Every unit is active', 'Every API server is ready', 'CoreDNS is available'].map((title, i) => ({
      id: `c${i}`,
      title,
    }));
    display.tell({ code: 'stage', stage: 'verify' }, ...checks.map((check): EngineEvent => ({ code: 'check.started', ...check })));
    display.tell({ code: 'check.done', ...checks[0]!, ok: true, result: 'pass', message: '' });
    expect(await picture(/1 of 3 checks/)).toMatchSnapshot();
    display.tell({ code: 'check.done', ...checks[2]!, ok: false, result: 'fail', message: '0 of 2 pods are available' });
    display.tell({ code: 'check.done', ...checks[1]!, ok: true, result: 'pass', message: '' });
    display.end();
    expect(await picture(/exit code 0/)).toMatchSnapshot();
  });
});

test('a run without a terminal prints a line for each phase, and failures with their host', async () => {
  await open(80, { piped: true });
  display.tell(...halfway, { code: 'step.failed', step: nameOf(on('w-1')), message: 'the connection to w-1 was lost', evidence: '' });
  display.end();
  const text = await picture(/exit code 0/);
  expect(text).toContain('\nIssue certificates: done (3 steps, ');
  expect(text).not.toContain('issue certificates for');
  expect(text).toContain('\nw-1 | FAILED: the connection to w-1 was lost\n');
  expect(text).not.toMatch(/[✔›·]/);
});
