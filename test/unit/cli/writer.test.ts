import { PassThrough } from 'node:stream';
import { setImmediate as turn } from 'node:timers/promises';
import { describe, expect, test } from '@jest/globals';
import { parse } from 'yaml';
import { SlipwayError, SlipwayErrors } from '../../../src/base/errors.ts';
import { hide, hideEnvironment } from '../../../src/base/secrets.ts';
import { asDocument, redactedFile, jsonLine, partsOf } from '../../../src/cli/result/formatted.ts';
import { plainRenderer } from '../../../src/cli/render/plain.ts';
import { fallbackRenderer } from '../../../src/cli/render/fallback.ts';
import { terminalRenderer } from '../../../src/cli/render/terminal.ts';
import { errorText } from '../../../src/cli/result/error-text.ts';
import { painter, table } from '../../../src/cli/style.ts';
import { document, emptyLine, guarded, own, shown } from '../../../src/cli/writer.ts';
import type { EngineEvent, StepName } from '../../../src/engine/events.ts';
import { stepOf } from '../../helpers/spelt.ts';

/** What a hostile host says of everything: a title for the window, the cursor up, a line in another order, and a line that looks like ours. */
const hostile = 'x\u001b]0;owned\u0007\u001b[1A\u009b2K\r\u202eabc\nFAKE: nothing to do';
const obeyed = /\u001b\]|\u0007|\u009b|\u202e|\u001b\[1Aabc/;

const stripped = (text: string): string => text.replaceAll(/\u001b\[[\d;?]*[A-Za-z]/g, '');

function expectHarmless(text: string): void {
  expect(text).toContain('FAKE');
  expect(text).not.toMatch(obeyed);
  expect(stripped(text)).not.toMatch(/^\s*FAKE/m);
}

/** What a stream is given behind the writer. */
function written(): { out: NodeJS.WriteStream; text(): string } {
  const stream = Object.assign(new PassThrough(), { isTTY: true, columns: 200, rows: 50 });
  let text = '';
  stream.on('data', (chunk: Buffer) => (text += chunk.toString()));
  return { out: guarded(stream) as NodeJS.WriteStream, text: () => text };
}

describe('text', () => {
  test('has its control characters written out, and keeps lines and tabs', () => {
    expect(shown('a\u001b[2J\tb\u009b\r\n')).toBe('a\\u001b[2J\tb\\u009b\\u000d\n');
  });

  test('has our colours and movements, and nobody else’s', () => {
    const paint = painter(true);
    expect(shown(`${emptyLine}${paint('red', 'a\u001b[32mb')}`)).toBe('\r\u001b[2K\u001b[31ma\\u001b[32mb\u001b[39m');
    expect(shown(`\ue000\ue001${own('\u0007').slice(-1)}`)).toBe('\ufffd\ufffd\ufffd');
  });

  test('is in columns whatever its colours', () => {
    const paint = painter(true);
    expect(
      stripped(
        shown(
          table([
            ['A', 'B'],
            [paint('red', 'xyz'), 'c'],
            ['x\ny', 'd'],
          ]),
        ),
      ),
    ).toBe('A    B\nxyz  c\nx y  d');
  });

  test('has no secret that this process knows, also among colours', () => {
    hide('hunter22-hunter22');
    hideEnvironment({ SLIPWAY_SUDO_PASSWORD: 'correct horse', HTTPS_PROXY: 'http://me:p%40ssword@proxy:3128', PATH: '/usr/bin:/usr/sbin' });
    const paint = painter(true);
    expect(stripped(shown(paint('dim', 'hunter22-hunter22 correct horse p%40ssword p@ssword /usr/bin')))).toBe('*** *** *** *** /usr/bin');
  });
});

describe('a document', () => {
  const data = { name: hostile, list: ['\u007f', 'plain', 'a: b', '\u2028'], token: 'abc' };

  test('is JSON with the same meaning', () => {
    const text = shown(asDocument('json', data));
    expect(text).not.toMatch(/[\u0000-\u0009\u000b-\u001f\u007f-\u009f\u2028\u202e]/);
    expect(JSON.parse(text)).toEqual(data);
  });

  test('is YAML with the same meaning', () => {
    const text = shown(asDocument('yaml', data));
    expect(text).not.toMatch(/[\u0000-\u0009\u000b-\u001f\u007f-\u009f\u2028\u202e]/);
    expect(parse(text)).toEqual(data);
  });

  test('has no secrets, unless they are what was asked for', () => {
    const secret = { said: 'password: hunter2' };
    expect(JSON.parse(shown(asDocument('json', secret)))).toEqual({ said: 'password: ***' });
    expect(shown(document('client-key-data: abc\n'))).toBe('client-key-data: abc\n');
  });

  test('has no secret in a message of one word', () => {
    expect(JSON.parse(shown(asDocument('json', { evidence: 'password=hunter2' })))).toEqual({ evidence: 'password=***' });
  });

  test('that is handed on is still JSON where a secret stood before a quote', () => {
    expect(JSON.parse(redactedFile({ message: 'Get "/?token=abcdef123456": refused' }))).toEqual({ message: 'Get "/?token=***": refused' });
  });

  test('of what happened keeps codes and names that are the same word as a password, and no text', () => {
    hide('gathered');
    const names = { code: 'host.gathered', host: 'gathered', hosts: ['gathered-1'] };
    const line = jsonLine({ ...names, message: 'gathered', other: ['gathered'], error: 'it is gathered' });
    expect(JSON.parse(line)).toMatchObject({ ...names, message: '***', other: ['***'], error: 'it is ***' });
  });

  test('of what happened is one line, without secrets', () => {
    const line = jsonLine({ code: 'warning', message: `${hostile} password: hunter2` });
    expect(line.trimEnd()).not.toMatch(/[\u0000-\u001f\u007f-\u009f\u202e]/);
    expect(JSON.parse(line)).toMatchObject({ message: `${hostile} password: ***` });
  });
});

const step: StepName = { id: 'a/1', host: 'a', phase: 'first', summary: hostile, kind: 'script' };
const events: EngineEvent[] = [
  { code: 'run.started', verb: 'apply', run: 'r', cluster: 'c', hosts: ['a'] },
  { code: 'stage', stage: 'gather', detail: hostile },
  { code: 'host.failed', host: 'a', message: hostile },
  { code: 'warning', message: hostile, hint: hostile, host: hostile },
  {
    code: 'plan.made',
    plan: {
      digest: '',
      phases: [{ id: 'first', title: 'The first' }],
      steps: [stepOf({ ...step, action: { kind: 'script', script: '' }, reason: hostile, lane: 'main' })],
    },
  },
  { code: 'stage', stage: 'run' },
  { code: 'step.started', step },
  { code: 'step.progress', step, text: hostile },
  { code: 'step.undone', step },
  { code: 'step.failed', step, message: hostile, evidence: hostile },
  { code: 'stage', stage: 'verify' },
  { code: 'check.started', id: 'dns', title: hostile },
  { code: 'check.done', id: 'dns', title: hostile, ok: false, result: 'fail', message: hostile },
];

describe('what a host says', () => {
  test.each(['plain', 'terminal'] as const)('is text in the %s display of a run', async (kind) => {
    const { out, text } = written();
    const plain = plainRenderer(out, { verbose: true });
    const renderer = fallbackRenderer(kind === 'plain' ? plain : terminalRenderer(out, { color: true }), {
      otherwise: plain,
      onFault: (error) => {
        throw error;
      },
    });
    for (const event of events) {
      renderer.handle(event);
      await turn();
    }
    await renderer.stop();
    expectHarmless(text());
  });

  test.each([true, false])('is text in an error (colours: %j)', (color) => {
    const details = { code: 'X', category: 'failed', hint: hostile, evidence: hostile } as const;
    const errors = ['a', 'b', hostile].map((host) => new SlipwayError(hostile, { ...details, where: { host } }));
    const { out, text } = written();
    out.write(errorText(errors[0], painter(color)));
    out.write(`\n${errorText(new SlipwayErrors(hostile, details, errors), painter(color))}`);
    out.write(`\n${errorText(new Error(hostile), painter(color))}`);
    expectHarmless(text());
  });
});

describe.each(['json', 'yaml'] as const)('a long document in %s', (form) => {
  const head = { kind: 'Long', hosts: ['a', 'b'], none: [] };
  const partsWith = async (items: readonly unknown[], exact = false): Promise<string[]> => {
    const parts: string[] = [];
    for await (const part of partsOf(form, { head, field: 'items', items, exact })) parts.push(shown(document(part)));
    return parts;
  };
  const shared = { mode: '0644' };
  const texts = ['one\ntwo\n', 'ends with empty lines\n\n\n', '  indented\nnot', 'word '.repeat(40), '', hostile, 'password: hunter2'];

  test.each<[string, unknown[]]>([
    ['no item', []],
    ['one', [{ id: 1 }]],
    ['what is undefined, empty, or there twice', [{ a: shared, b: shared, c: undefined }, {}, [], shared]],
    ['texts of every form', texts.map((text) => ({ action: { text } }))],
    ['empty lines at its end', [{ text: 'kept\n\n\n' }]],
  ])('is the same text as a whole one: %s', async (_, items) => {
    expect((await partsWith(items)).join('')).toBe(shown(asDocument(form, { ...head, items })));
  });

  test('comes in parts that do not grow with it', async () => {
    const items = Array.from({ length: 500 }, (_, i) => ({ i, script: 'echo\n'.repeat(200) }));
    const parts = await partsWith(items);
    expect(Math.max(...parts.map(({ length }) => length))).toBeLessThan(70_000);
    expect(parse(parts.join(''))).toEqual({ ...head, items });
  });

  test('keeps what looks like a secret where it has a digest', async () => {
    const items = [{ said: 'password: hunter2' }];
    expect(parse((await partsWith(items, true)).join(''))).toEqual({ ...head, items });
  });
});
