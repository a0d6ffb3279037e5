import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, relative } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { sha256Of } from '../../../src/base/digest.ts';
import type { Delivery } from '../../../src/engine/actions/artifact.ts';
import { deliveryBatch } from '../../../src/engine/batch.ts';
import { takeLock } from '../../../src/engine/lock.ts';
import { stepId, type Step } from '../../../src/engine/step.ts';
import { shellHost, type ShellHost } from '../../helpers/shell-host.ts';

const artifact = { name: 'tool', version: '1', digest: 'd'.repeat(64) };
const step: Step = {
  id: stepId('h', 'deliver', 'tool'),
  host: 'h',
  phase: 'deliver',
  summary: 'deliver tool 1',
  reason: 'missing',
  action: { kind: 'artefact', ...artifact },
  needs: [],
  lane: 'delivery',
};
const DELIVERED = ['tool/1/.manifest', 'tool/1/tool'];
const BARE = { name: 'tool', mode: '755', sha256: sha256Of('new') };

let root: string;
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'slipway-delivery-'));
  put(join(root, 'tool'), 'new');
  execFileSync('tar', ['-czf', 'archive', 'tool'], { cwd: root });
  writeFileSync(join(root, 'bare'), gzipSync('new'));
});
afterEach(() => rmSync(root, { recursive: true }));

function put(path: string, text: string): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text, { mode: 0o755 });
}

function filesOn(host: ShellHost): string[] {
  const opt = join(host.root, 'opt');
  const files = readdirSync(opt, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
  return files.map(({ parentPath, name }) => relative(opt, join(parentPath, name))).sort();
}

const lockOf = (host: ShellHost) => takeLock(host, { run: 'r', operator: 'o@m', verb: 'apply', since: '2026-01-01T00:00:00Z' });

interface Options extends Partial<Pick<Delivery, 'sha256' | 'bare'>> {
  /** Shell text that the script begins with. */
  ahead?: string;
}

/** Gives back what the script said. */
async function deliver(host: ShellHost, { ahead = '', sha256, bare }: Options = {}): Promise<string> {
  const path = join(root, bare ? 'bare' : 'archive');
  const bytes = readFileSync(path);
  const archive = { ...artifact, path, size: bytes.length, sha256: sha256 ?? sha256Of(bytes), compression: 'gzip', bare } as const;
  const { script, stdin } = deliveryBatch([step], [archive], { run: 'r', token: 't', bytes: async () => undefined, onSent: () => {} });
  const lock = await lockOf(host);
  const { stdout } = await host.run(ahead + script, { stdin });
  await lock.release();
  return stdout;
}

/** Hosts on which a delivery was killed: one for each command that makes, gives or removes a name, right after it. */
async function* killedAtEachPoint(before: (host: ShellHost) => void = () => {}, options: Options = {}): AsyncGenerator<ShellHost> {
  for (let point = 1; ; point++) {
    const host = shellHost(`h-${point}`, { root });
    before(host);
    const count = join(host.root, 'count');
    const ahead = ['mkdir', 'mv', 'rm']
      .map((name) => `${name}() { command ${name} "$@"; echo >>${count}; [ "$(wc -l <${count})" != ${point} ] || kill -KILL 0; }\n`)
      .join('');
    mkdirSync(join(host.root, 'opt'), { recursive: true });
    if ((await deliver(host, { ...options, ahead })).includes('@t done 0')) return expect(point).toBeGreaterThan(5);
    yield host;
  }
}

const isDelivered = (host: ShellHost): boolean => existsSync(join(host.root, 'opt/tool/1/.manifest'));

test('killed at any point, it is either due again or has left nothing but what it brought', async () => {
  for await (const host of killedAtEachPoint()) {
    if (!isDelivered(host)) await deliver(host);
    expect(filesOn(host)).toEqual(DELIVERED);
  }
});

test('what it replaced when it was killed goes with the next run, whatever that does', async () => {
  for await (const host of killedAtEachPoint((each) => put(join(each.root, 'opt/tool/1/tool'), 'damaged'))) {
    await (isDelivered(host) ? (await lockOf(host)).release() : deliver(host));
    expect(filesOn(host)).toEqual(DELIVERED);
    expect(readFileSync(join(host.root, 'opt/tool/1/tool'), 'utf8')).toBe('new');
  }
});

test('so does a part of what nobody wants any more, and what a host gave to others when it lost its power', async () => {
  const host = shellHost('h', { root });
  for (const path of ['.incoming/tool-2/.archive', '.giving/identity', '.giving/files/0', ...DELIVERED])
    put(join(host.root, 'opt', path), '');
  await (await lockOf(host)).release();
  expect(filesOn(host)).toEqual(DELIVERED);
});

test('a run that finds the host locked takes nothing away from the one at work', async () => {
  const host = shellHost('h', { root });
  const lock = await lockOf(host);
  put(join(host.root, 'opt/.incoming/tool-1/.archive'), '');
  await expect(lockOf(host)).rejects.toMatchObject({ code: 'LOCKED' });
  expect(filesOn(host)).toEqual(['.incoming/tool-1/.archive']);
  await lock.release();
});

test('of bytes with another digest nothing stays', async () => {
  const host = shellHost('h', { root });
  expect(await deliver(host, { sha256: '0'.repeat(64) })).toContain(
    'checksum mismatch after the transfer\n' + 'the next run checks the cached copy, and replaces it if it is damaged\n@t failed 0',
  );
  expect(filesOn(host)).toEqual([]);
});

describe('a file without a tar', () => {
  test.each(['755', '644'])('gets mode %s whatever the umask is, and sums that hold', async (mode) => {
    const host = shellHost('h', { root });
    expect(await deliver(host, { ahead: 'umask 077\n', bare: { ...BARE, mode } })).toContain('@t done 0');
    const cwd = join(host.root, 'opt/tool/1');
    const modes = ['tool', 'SHA256SUMS'].map((name) => (statSync(join(cwd, name)).mode & 0o777).toString(8));
    expect(modes).toEqual([mode, '644']);
    expect(execFileSync('sha256sum', ['--check', '--strict', 'SHA256SUMS'], { cwd, encoding: 'utf8' })).toBe('tool: OK\n');
  });

  test('killed at any point, is either due again or whole', async () => {
    for await (const host of killedAtEachPoint(undefined, { bare: BARE })) {
      if (!isDelivered(host)) await deliver(host, { bare: BARE });
      expect(filesOn(host)).toEqual([...DELIVERED, 'tool/1/SHA256SUMS'].sort());
      expect(readFileSync(join(host.root, 'opt/tool/1/tool'), 'utf8')).toBe('new');
    }
  });

  test('of which only a part could be written does not count as delivered', async () => {
    put(join(root, 'bin/gzip'), '#!/bin/sh\nprintf ne; echo "gzip: stdout: No space left on device" >&2; exit 1\n');
    const host = shellHost('h', { root, bin: join(root, 'bin') });
    expect(await deliver(host, { bare: BARE })).toContain('No space left on device\n@t failed 0');
    expect(filesOn(host)).toEqual([]);
  });
});

describe('of several archives in one stream', () => {
  const NAMES = ['first', 'second', 'third'];
  /** Of no size that is read at once, and not to be compressed. */
  const bytesOf = (name: string): Buffer => createHash('shake256', { outputLength: 300_001 }).update(name).digest();

  async function deliverAll(ahead: string): Promise<ShellHost> {
    const archives = NAMES.map((name) => {
      const path = join(root, `${name}.tar.zst`);
      writeFileSync(join(root, name), bytesOf(name));
      execFileSync('tar', ['--zstd', '-cf', path, name], { cwd: root });
      const bytes = readFileSync(path);
      return { ...artifact, name, path, size: bytes.length, sha256: sha256Of(bytes), compression: 'zstd' } as const;
    });
    const steps = NAMES.map((name) => ({
      ...step,
      id: stepId('h', 'deliver', name),
      action: { kind: 'artefact' as const, ...artifact, name },
    }));
    const { script, stdin } = deliveryBatch(steps, archives, { run: 'r', token: 't', bytes: async () => undefined, onSent: () => {} });
    const host = shellHost('h', { root, run: 'r', bin: join(root, 'bin') });
    await host.run(ahead + script, { stdin });
    return host;
  }

  test.each<[string, Record<string, string>]>([
    ['as they are here', {}],
    ['with the dd of others', { dd: 'echo "dd (uutils coreutils) 0.2.2"' }],
    ['with a zstd before 1.5.4', { zstd: 'case $* in *asyncio*) exit 1 ;; esac; PATH=${PATH#*:} exec zstd "$@"' }],
  ])('each gets its own bytes, with programs %s', async (_, programs) => {
    for (const [name, text] of Object.entries(programs)) put(join(root, 'bin', name), `#!/bin/sh\n${text}\n`);
    const host = await deliverAll('');
    for (const name of NAMES) expect(sha256Of(readFileSync(join(host.root, 'opt', name, '1', name)))).toBe(sha256Of(bytesOf(name)));
  });

  test('all places are on the disk for reset before the first is made, with one flush', async () => {
    const seen = join(root, 'seen');
    const host = await deliverAll(`sync() { [ "$1" != "$VAR/owned" ] || echo "flushed with [$(ls "$OPT" 2>/dev/null)]" >>${seen}; }\n`);
    expect(readFileSync(seen, 'utf8')).toBe('flushed with []\n');
    expect(readFileSync(join(host.root, 'var/owned'), 'utf8')).toBe(NAMES.map((name) => `${host.root}/opt/${name}/1\n`).join(''));
  });

  test('none is unpacked before those ahead of it are in their places', async () => {
    const seen = join(root, 'seen');
    await deliverAll(`cd() { echo $(ls "$OPT") >>${seen}; command cd "$@"; }\n`);
    expect(readFileSync(seen, 'utf8')).toBe('\nfirst\nfirst second\n');
  });
});
