import { execFileSync } from 'node:child_process';
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { setTimeout as delay } from 'node:timers/promises';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { sha256Of } from '../../../src/base/digest.ts';
import { execute, type Outcome } from '../../../src/engine/execute.ts';
import { digestOf } from '../../../src/engine/plan.ts';
import { createRelay, obtaining, type Sharing } from '../../../src/engine/relay.ts';
import type { Step } from '../../../src/engine/step.ts';
import { openState, type State } from '../../../src/pki/state.ts';
import { shellHost, type ShellHost } from '../../helpers/shell-host.ts';
import { stepOf } from '../../helpers/spelt.ts';

const NAMES = ['a', 'b', 'c', 'd'];
let root: string;
let hosts: Record<string, ShellHost>;
let state: State;
let archive: string;
beforeEach(async () => {
  root = mkdtempSync(join(tmpdir(), 'slipway-relay-'));
  // Whoever gives is nobody, and must get there.
  chmodSync(root, 0o755);
  hosts = Object.fromEntries(NAMES.map((name) => [name, shellHost(name, { root, run: 'this-run' })]));
  state = await openState(join(root, 'state'), { cluster: 'test' });
  await state.createCa('kubelet-server');
  mkdirSync(join(root, 'files'));
  writeFileSync(join(root, 'files/kubelet'), 'the kubelet\n'.repeat(100_000));
  archive = join(root, 'kubelet.tar.gz');
  execFileSync('tar', ['-czf', archive, '-C', join(root, 'files'), 'kubelet']);
});
afterEach(async () => {
  await state.close();
  rmSync(root, { recursive: true });
});

const sharing = async (): Promise<Sharing> => ({
  isSlow: true,
  caPem: await state.caCertificate('kubelet-server'),
  identity: async () => ({
    ...{ address: '127.0.0.1', from: [] },
    ...(await state.lend({
      ...{ name: 'giver', authority: 'kubelet-server', commonName: 'giver', organizations: [], usages: ['server'] },
      ...{ dnsNames: [], ipAddresses: ['127.0.0.1'], certificatePath: '', keyPath: '', owner: '' },
    })),
  }),
});

/** Every host gets the kubelet, over a link that is slow. `onDone` hears of each that has it. */
function deliver(onDone: (host: string) => void): Promise<Outcome> {
  const steps: Step[] = NAMES.map((host) =>
    stepOf({
      ...{ id: `${host}/kubelet`, host, phase: 'p', summary: 'deliver', reason: 'missing', lane: 'delivery' },
      action: { kind: 'artefact', name: 'kubelet', version: '1' },
    }),
  );
  const [bytes, { size }] = [readFileSync(archive), statSync(archive)];
  return execute(
    { digest: digestOf(steps), phases: [], steps },
    {
      run: 'this-run',
      runner: async (host) => hosts[host]!,
      materials: {
        bytes: async () => undefined,
        archive: async (name, version) => ({
          ...{ name, version, size, path: archive },
          ...{ digest: 'd'.repeat(64), sha256: sha256Of(bytes), compression: 'gzip' },
        }),
        sharing,
      },
      local: {},
      stop: new AbortController().signal,
      stopHost: () => {},
      emit: (event) => void (event.code === 'step.done' && onDone(event.step.host)),
    },
  );
}

const has = (host: string): string => readFileSync(join(root, host, 'opt/kubelet/1/kubelet'), 'utf8').slice(0, 12);

/** Programs that are at work in a directory of the hosts. */
const atWork = (): string[] =>
  readdirSync('/proc')
    .filter((id) => /^\d+$/.test(id))
    .flatMap((id) => {
      try {
        return readlinkSync(`/proc/${id}/cwd`).startsWith(root) ? [id] : [];
      } catch {
        return [];
      }
    });

test('over a slow link an archive is sent to one host, which gives it to the others, and nothing of that is left', async () => {
  const done: string[] = [];
  const outcome = await deliver((host) => {
    // From now on there is nothing left to be sent.
    if (done.push(host) === 1) rmSync(archive);
  });
  expect(outcome).toMatchObject({ failures: [], done: NAMES.length });
  for (const host of NAMES) expect([host, has(host)]).toEqual([host, 'the kubelet\n']);
  expect(NAMES.filter((host) => existsSync(join(root, host, 'opt/.giving')))).toEqual([]);
  expect(atWork()).toEqual([]);
});

test('what a host gives in place of an archive is refused, and the archive is sent', async () => {
  let liar: string | undefined;
  const outcome = await deliver((host) => {
    liar ??= host;
    const files = join(root, liar, 'opt/.giving/files');
    if (host === liar) for (const name of readdirSync(files)) writeFileSync(join(files, name), 'something else');
  });
  expect(outcome).toMatchObject({ failures: [], done: NAMES.length });
  for (const host of NAMES) expect([host, has(host)]).toEqual([host, 'the kubelet\n']);
});

test('a host that stands still while it gives is given up, and the archive is sent', async () => {
  for (const [name, host] of Object.entries(hosts))
    hosts[name] = { ...host, run: (script, options) => host.run(script.replace(/^STALLED=.*/m, 'STALLED=1'), options) };
  let frozen: string[] | undefined;
  let done = 0;
  const outcome = await deliver(() => {
    frozen ??= atWork().filter((id) => readFileSync(`/proc/${id}/comm`, 'utf8') === 'openssl\n');
    for (const id of frozen) process.kill(Number(id), ++done < NAMES.length ? 'SIGSTOP' : 'SIGCONT');
  });
  expect(frozen).toHaveLength(1);
  expect(outcome).toMatchObject({ failures: [], done: NAMES.length });
  for (const host of NAMES) expect([host, has(host)]).toEqual([host, 'the kubelet\n']);
});

test('of a host that gives more than the archive, hardly more is taken', () => {
  const taken = join(root, 'taken');
  const giver = `timeout() {
  case $3 in openssl) printf 'HTTP/1.0 200 ok\\r\\n\\r\\n'; head -c 5000000 /dev/zero ;; head) command timeout "$@" ;; esac
}`;
  const script = `${obtaining('authority')}\n${giver}\ns_report() { :; }\n! s_obtain 0 digest 10000 "$0"`;
  execFileSync('sh', ['-c', script, taken], { input: '127.0.0.1 1\n' });
  expect(statSync(taken).size).toBeGreaterThanOrEqual(10_000);
  expect(statSync(taken).size).toBeLessThan(12_000);
});

test('a host goes on giving without heartbeats while an archive arrives, and ends when that has stopped', async () => {
  const host = hosts['a']!;
  const arriving = join(host.root, 'opt/.incoming/kubelet-1/.archive');
  mkdirSync(join(arriving, '..'), { recursive: true });
  writeFileSync(arriving, 'some');
  const relay = createRelay(await sharing(), async () => ({
    ...host,
    open: (script, options) => host.open(script.replace(/^GIVE_UP=.*/m, 'GIVE_UP=0.1'), options),
  }));
  const delivery = { name: 'kubelet', version: '1', digest: '', size: 0, sha256: '', compression: 'gzip', path: archive } as const;
  await relay.supply('a', delivery, { stdin: new PassThrough().resume(), onSent: () => {} });
  const gives = (): boolean => existsSync(join(host.root, 'opt/.giving'));
  // Five times its patience.
  await delay(500);
  expect(gives()).toBe(true);
  utimesSync(arriving, 0, 0);
  while (gives()) await delay(10);
  await relay.close();
});
