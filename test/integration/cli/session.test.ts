import { existsSync, readFileSync, statSync, watch } from 'node:fs';
import { mkdir, mkdtemp, readdir, readFile, writeFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { Writable } from 'node:stream';
import { afterAll, beforeAll, beforeEach, expect, test } from '@jest/globals';
import { execa } from 'execa';
import { globalOptions } from '../../../src/cli/commands/options.ts';
import { main } from '../../../src/cli/main.ts';
import { openLogFile, reportPathOf } from '../../../src/cli/run/log-file.ts';
import { withSession } from '../../../src/cli/run/session.ts';
import { loadCluster } from '../../../src/config/load.ts';
import type { StampedEvent } from '../../../src/engine/events.ts';
import { readAll } from '../../../src/verbs/verify.ts';
import { documentIn } from '../../helpers/documents.ts';
import { loopbackCluster } from '../../helpers/loopback-cluster.ts';
import { freePort, startSshd, type Sshd } from '../../helpers/sshd.ts';
import { fakeIo, type FakeIo } from '../../unit/init/io.ts';

let sshd: Sshd;
let directory: string;
let io: FakeIo;
beforeAll(async () => void (sshd = await startSshd([], ['ed25519'])));
afterAll(() => sshd.stop());
beforeEach(async () => {
  directory = await mkdtemp(join(sshd.directory, 'cluster-'));
  await writeFile(
    join(directory, 'cluster.yaml'),
    loopbackCluster(sshd, [{ name: 'up', role: 'control-plane', ssh: `port: ${sshd.port}` }]),
  );
  io = fakeIo({ interactive: false, env: { XDG_STATE_HOME: directory, XDG_CACHE_HOME: directory, PATH: process.env['PATH']! } });
});

const slipway = (...words: string[]): Promise<number> => main([...words, '-f', join(directory, 'cluster.yaml')], io);

const nobodyThere = async (): Promise<string> =>
  loopbackCluster(sshd, [{ name: 'down', role: 'control-plane', ssh: `port: ${await freePort()}` }]);

test('an interrupt between two stages is no mistake of the program', async () => {
  io.stdout = new Writable({
    write(line: Buffer, _encoding, done) {
      if (line.includes('host.gathered')) io.interrupt();
      done();
    },
  });
  expect([await slipway('plan', '--events', '-'), io.err()]).toEqual([130, expect.stringContaining('[ABORTED]')]);
});

const eventsIn = (text: string): StampedEvent[] =>
  text
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as StampedEvent);

test.each([
  ['status', { ok: true }],
  ['status --exit-code', { ok: true }],
  ['verify', { ok: false }],
  ['kubeconfig', { ok: false, error: 'NOT_INSTALLED' }],
  ['plan --skip-check nothing', { ok: false, error: 'CHECK_UNKNOWN' }],
])('the events of %s say once, and last, how it ended', async (words, outcome) => {
  const file = join(directory, 'events.ndjson');
  await slipway(...words.split(' '), '--events', file);
  const events = eventsIn(await readFile(file, 'utf8'));
  expect(events.slice(events.findIndex(({ code }) => code === 'run.finished'))).toEqual([
    { code: 'run.finished', ...outcome, time: expect.any(String), ms: expect.any(Number), stats: expect.any(Object) },
  ]);
});

test('certs use-ca prints its document also where no host is changed', async () => {
  const [cert, key] = [join(directory, 'ca.crt'), join(directory, 'ca.key')];
  const authority = 'req -x509 -newkey rsa:2048 -nodes -days 3650 -subj /CN=ours -addext keyUsage=keyCertSign'.split(' ');
  await execa('openssl', [...authority, '-out', cert, '-keyout', key]);
  expect(await slipway('certs', 'use-ca', 'etcd', '--cert', cert, '--key', key, '-o', 'json')).toBe(0);
  expect(documentIn(io.out())).toMatchObject({ kind: 'Run', result: 'unchanged' });
});

test('--events - has standard output to itself, and the result is still shown', async () => {
  await slipway('status', '--events', '-', '--quiet');
  expect(eventsIn(io.out()).at(-1)).toMatchObject({ code: 'run.finished' });
  expect(io.err()).toContain('nothing is installed yet');
});

test('--events - sends no kubeconfig to standard error', async () => {
  expect([await slipway('kubeconfig', '--events', '-'), io.err()]).toEqual([3, expect.stringContaining('[OUTPUT_CONFLICT]')]);
});

test('a password that is an ordinary word leaves the fields of a report as they are', async () => {
  io.secrets = { SLIPWAY_SUDO_PASSWORD: 'VerifyReport' };
  await slipway('verify', '-o', 'json');
  expect(documentIn(io.out())).toMatchObject({ kind: 'VerifyReport' });
});

test('the logs that doctor packs are still JSON', async () => {
  await writeFile(join(directory, 'cluster.yaml'), await nobodyThere());
  const log = openLogFile(io, { verb: 'apply', now: new Date() });
  log.write({ code: 'opened', file: join(directory, 'cluster.yaml') });
  log.write({ code: 'warning', message: 'said "token: timeout"' });
  await log.close();
  const packed = join(directory, 'doctor.tar.gz');
  await slipway('doctor', '--output', packed);
  const { stdout } = await execa('tar', ['-xzOf', packed, '--wildcards', `*/${basename(log.path)}`]);
  expect(eventsIn(stdout).at(-1)).toMatchObject({ message: 'said "token: ***"' });
});

test('a doctor that is interrupted while it writes leaves the file of another day, and nothing else', async () => {
  const place = await mkdtemp(join(directory, 'packed-'));
  const packed = join(place, 'doctor.tar.gz');
  await writeFile(packed, 'former');
  const watcher = watch(place, (_, name) => {
    if (name?.startsWith('.doctor.tar.gz.') && statSync(join(place, name), { throwIfNoEntry: false })?.size) {
      watcher.close();
      io.interrupt();
    }
  });
  const code = await slipway('doctor', '--output', packed).finally(() => watcher.close());
  expect([code, await readdir(place), await readFile(packed, 'utf8')]).toEqual([130, ['doctor.tar.gz'], 'former']);
});

test.each(['json', 'xml', 'html'])('verify replaces the report of another day when no host can be read: %s', async (format) => {
  await writeFile(join(directory, 'cluster.yaml'), await nobodyThere());
  const file = join(directory, `verify.${format}`);
  await writeFile(file, 'green');
  expect(await slipway('verify', '--report', file)).toBe(4);
  const report = await readFile(file, 'utf8');
  expect(report).toContain('REMOTE_UNREACHABLE');
  if (format === 'json') expect(documentIn(report)).toMatchObject({ ok: false, checks: [{ id: 'finished', ok: 'fail' }] });
});

test('the report of verify fails while it is at work, and after an interrupt', async () => {
  const file = join(directory, 'verify.xml');
  await writeFile(file, 'green');
  let meanwhile = '';
  io.stdout = new Writable({
    write(line: Buffer, _encoding, done) {
      if (line.includes('host.gathered')) {
        meanwhile = readFileSync(file, 'utf8');
        io.interrupt();
      }
      done();
    },
  });
  expect(await slipway('verify', '--report', file, '--events', '-')).toBe(130);
  expect(meanwhile).toContain('failures="1"');
  expect(await readFile(file, 'utf8')).toMatch(/<failure message="[^"]*interrupted/);
});

test('the log has the reason why a cluster could not be opened, and the way out', async () => {
  await slipway('apply', '--skip-check', 'prots');
  await main(['logs', 'last'], io);
  expect(io.out()).toContain('error: there is no check prots\n  next: did you mean ports?\n');
});

test('the page of the run before goes with the first step, and a failure tells where the new one is', async () => {
  let page = '';
  const there: boolean[] = [];
  const options = globalOptions({ file: join(directory, 'cluster.yaml') });
  const error = await withSession('apply', { options, io, reported: true }, async ({ cluster, emit }) => {
    page = reportPathOf(cluster.name, io);
    await mkdir(dirname(page), { recursive: true });
    await writeFile(page, 'green');
    emit({ code: 'stage', stage: 'run' });
    there.push(existsSync(page));
    emit({ code: 'step.started', step: { id: 'up/p/x', host: 'up', phase: 'p', summary: 'do', kind: 'script' } });
    there.push(existsSync(page));
    throw new Error('broken');
  }).catch((thrown: unknown) => thrown);
  expect(there).toEqual([true, false]);
  expect(error).toHaveProperty('reportPath', page);
  expect(await readFile(page, 'utf8')).toContain('Failed');
});

test('a run starts once, however often it reads the hosts', async () => {
  const events = join(directory, 'events.ndjson');
  await withSession('verify', { options: globalOptions({ file: join(directory, 'cluster.yaml'), events }), io }, async (session) => {
    await readAll(session);
    await readAll(session);
    return 0;
  });
  expect(eventsIn(await readFile(events, 'utf8')).filter(({ code }) => code === 'run.started')).toHaveLength(1);
});

test('an upgrade that finds nowhere to go has failed, says so in its events, and hides no run before it', async () => {
  const log = openLogFile(io, { verb: 'upgrade', now: new Date(0) });
  log.write({ code: 'error', message: 'stopped halfway' });
  await log.close();
  const events = join(directory, 'events.ndjson');
  await writeFile(events, '{"code":"run.finished","ok":true}\n');
  await slipway('upgrade', '--rollback', '--events', events);
  expect(eventsIn(await readFile(events, 'utf8')).at(-1)).toMatchObject({ ok: false, error: 'NOTHING_TO_ROLL_BACK' });
  await main(['logs'], io);
  expect(io.out()).toMatch(/upgrade plan +failed/);
  await slipway('upgrade', '--plan', '--to', (await loadCluster(join(directory, 'cluster.yaml'))).cluster.kubernetes.version);
  await main(['logs', 'last'], io);
  expect(io.out()).toContain('stopped halfway');
});
