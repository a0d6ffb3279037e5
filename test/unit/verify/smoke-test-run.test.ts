import { createSocket } from 'node:dgram';
import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals';
import { execa } from 'execa';
import { someOf } from '../../../src/checks/some-of.ts';
import { objectsScript, observerLabel } from '../../../src/checks/verify/smoke-test-objects.ts';
import { parseCall, runSmokeTest } from '../../../src/checks/verify/smoke-test.ts';
import { callerScript, type CallerOptions } from '../../../src/checks/verify/smoke-test-script.ts';
import { emptyState, RUN } from '../../../src/engine/state.ts';
import { KUBECTL } from '../../../src/components/topology.ts';
import { nodesProbe } from '../../helpers/node-lines.ts';
import { scriptedHost } from '../../helpers/scripted-host.ts';
import { clusterOf } from '../preflight/hosts.ts';
import { context } from './situation.ts';

const run = (file: string) => execa('sh', ['-c', `(eval "$(cat ${file})")`], { reject: false, stdin: 'pipe' });
type Running = ReturnType<typeof run>;

describe('what a caller prints', () => {
  const from = (pod: string) =>
    `HTTP 200 # TYPE coredns_plugin_enabled gauge coredns_plugin_enabled{name="prometheus",view="",zone="${pod}."} 1 `;
  test.each([
    [`pod echo-1 ${from('echo-1')}`, { kind: 'pod', to: 'echo-1', ok: true, answer: 'echo-1' }],
    [`pod echo-1 ${from('echo-2')}`, { kind: 'pod', to: 'echo-1', ok: true, answer: 'echo-2' }],
    ['pod echo-1 No route to host ', { kind: 'pod', to: 'echo-1', ok: false, answer: 'No route to host' }],
    ['pod echo-1 HTTP 200 Welcome to nginx! ', { kind: 'pod', to: 'echo-1', ok: false, answer: 'HTTP 200 Welcome to nginx!' }],
    [
      'dns - lookup of echo.a.b at 10.96.0.10: NXDOMAIN ',
      { kind: 'dns', to: '-', ok: false, answer: expect.stringMatching(/^lookup of echo/) },
    ],
    ['self - no answer within 7 s', { kind: 'self', to: '-', ok: false, answer: 'no answer within 7 s' }],
    [`host-service - ${from('echo-2')}`, { kind: 'host-service', to: '-', ok: true, answer: 'echo-2' }],
    [`host-port echo-2 ${from('echo-2')}`, { kind: 'host-port', to: 'echo-2', ok: true, answer: 'echo-2' }],
    ['host - Connection refused', { kind: 'host', to: '-', ok: false, answer: 'Connection refused' }],
    ['large echo-0 HTTP 200 # HELP ', { kind: 'large', to: 'echo-0', ok: true, answer: 'echo-0' }],
    ['outside 192.0.2.53 reached ', { kind: 'outside', to: '192.0.2.53', ok: true, answer: 'reached' }],
    ['outside 192.0.2.53 no answer within 3 s ', { kind: 'outside', to: '192.0.2.53', ok: false, answer: 'no answer within 3 s' }],
    ['nothing - bash is not installed', { kind: 'host', to: '-', ok: false, answer: 'bash is not installed' }],
  ])('is read: %s', (line, call) => {
    expect(parseCall(line)).toEqual([call]);
  });

  test('is nothing when it is anything else', () => {
    expect(parseCall('sh: 1: oops')).toEqual([]);
  });
});

describe('the caller of a node', () => {
  let directory: string;
  beforeEach(async () => (directory = await mkdtemp(join(tmpdir(), 'slipway-caller-'))));
  afterEach(() => rm(directory, { recursive: true, force: true }));

  const caller = (options: Partial<CallerOptions>): string =>
    callerScript({
      namespace: 'slipway-verify-1',
      own: { name: 'echo-0', address: '127.0.0.1' },
      port: 9,
      pods: {},
      services: { echo: '127.0.0.1', self: '127.0.0.1', name: undefined },
      socket: '/run/cri.sock',
      patience: 0,
      ...options,
    });

  const impatient = (script: string): string => script.replaceAll(/CALL_PATIENCE=\d+/g, 'CALL_PATIENCE=0');

  /** With containerd's files of one pod, whose network is this machine's. */
  async function calls({
    http,
    dns,
    script,
    search = 'kubernetes.local local',
  }: {
    http: number;
    dns: number;
    script: string;
    search?: string;
  }): Promise<ReturnType<typeof parseCall>> {
    const status = JSON.stringify({ info: { config: { namespace_options: { pid: 1 } }, pid: process.pid } }, null, 2);
    await writeFile(
      join(directory, 'crictl'),
      `#!/bin/sh\ncase $* in *' ps '*name=echo-0) echo abc ;; *' inspect abc') echo '${status}' ;; esac\n`,
      { mode: 0o755 },
    );
    await writeFile(join(directory, 'resolv.conf'), `search ${search}\nnameserver 127.0.0.1\noptions ndots:5\n`);
    await writeFile(join(directory, 'nsenter'), `#!/bin/sh\ntest -e "\${1#--net=}" && shift && exec "$@"\n`, { mode: 0o755 });
    const input = script
      .replace('/opt/slipway/bin/crictl', 'crictl')
      .replaceAll(' 80 ', ` ${http} `)
      .replaceAll('/$0/53', `/$0/${dns}`)
      .replace('/proc/$s_pid/root/etc', directory);
    const { stdout } = await execa('sh', ['-s'], { input, env: { PATH: `${directory}:${process.env['PATH']}` } });
    return stdout.split('\n').flatMap(parseCall);
  }

  test('asks all that it is to ask, a name that is not known yet again', async () => {
    const asked: string[] = [];
    const pod = createServer(({ url }, response) => {
      const short = url === '/metrics?name[]=coredns_plugin_enabled';
      asked.push(short ? 'short' : `long ${url!.length > 4000}`);
      response.end(`${short ? '' : '# HELP\n'.repeat(1000)}coredns_plugin_enabled{name="prometheus",zone="echo-0."} 1\n`);
    });
    const names: string[] = [];
    const resolver = createSocket('udp4', (query, { port }) => {
      names.push(query.subarray(12, -4).toString('latin1'));
      const header = Buffer.from(
        names.length < 4 ? [1, 2, 0x81, 0x83, 0, 1, 0, 0, 0, 0, 0, 0] : [1, 2, 0x81, 0x80, 0, 1, 0, 1, 0, 0, 0, 0],
      );
      const answer = Buffer.from(names.length < 4 ? [] : [0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 5, 0, 4, 127, 0, 0, 1]);
      resolver.send(Buffer.concat([header, query.subarray(12), answer]), port, '127.0.0.1');
    });
    await new Promise<void>((listening) => pod.listen(0, '127.0.0.1', listening));
    await new Promise<void>((bound) => resolver.bind(0, '127.0.0.1', bound));
    try {
      const [{ port: http }, { port: dns }] = [pod.address() as AddressInfo, resolver.address()];
      const script = caller({
        port: http,
        pods: { 'echo-0': '127.0.0.1' },
        services: { echo: '127.0.0.1', self: '127.0.0.1', name: 'echo' },
      });
      const found = await calls({ http, dns, script });
      expect(found.map(({ kind }) => kind).toSorted()).toEqual([
        'dns',
        'host',
        'host-service',
        'large',
        'pod',
        'search',
        'self',
        'service',
      ]);
      const answers = found.filter(({ kind }) => kind !== 'search').map(({ ok, answer }) => `${ok} ${answer}`);
      expect(new Set(answers)).toEqual(new Set(['true echo-0']));
      expect(asked.toSorted()).toEqual(['long true', ...Array<string>(6).fill('short')]);
      // A label of ten letters has the length of a line feed: a shell may cut there.
      expect(names).toEqual(Array(4).fill('\x04echo\nkubernetes\x05local\0'));
    } finally {
      pod.close();
      resolver.close();
    }
  });

  test.each<[string, (response: ServerResponse) => unknown]>([
    ['after a second where the first connection leads nowhere', () => {}],
    ['where a pod that has just started does not say yet who it is', (response) => response.end()],
  ])('calls again %s, also without patience', async (_, atFirst) => {
    let lost = 0;
    const service = createServer((_request, response) => {
      if (lost++ >= 3) response.end('coredns_plugin_enabled{name="prometheus",zone="echo-0."} 1\n');
      else atFirst(response);
    });
    await new Promise<void>((listening) => service.listen(0, '127.0.0.1', listening));
    try {
      const script = caller({ port: 80 });
      const found = await calls({ http: (service.address() as AddressInfo).port, dns: 9, script });
      expect(found.map(({ kind, ok }) => `${kind} ${ok}`).toSorted()).toEqual([
        'host true',
        'host-service true',
        'self true',
        'service true',
      ]);
    } finally {
      service.closeAllConnections();
      service.close();
    }
  });

  test('gives a pod that is Ready and does not answer yet the patience of the verification', async () => {
    let turnedAway = 0;
    const pod = createServer(({ socket }, response) => {
      // Each of the six calls several times.
      if (turnedAway++ < 30) socket.destroy();
      else response.end('coredns_plugin_enabled{name="prometheus",zone="echo-0."} 1\n');
    });
    await new Promise<void>((listening) => pod.listen(0, '127.0.0.1', listening));
    try {
      const { port } = pod.address() as AddressInfo;
      const script = impatient(caller({ port, pods: { 'echo-0': '127.0.0.1' }, patience: 90 }));
      const found = await calls({ http: port, dns: 9, script });
      expect(found.map(({ ok }) => ok)).toEqual(Array(6).fill(true));
    } finally {
      pod.close();
    }
  });

  test('finds the domains of the node in which every name leads somewhere', async () => {
    const resolver = createSocket('udp4', (query, { port }) => {
      const wild = query.includes('\x04corp\x04test\0');
      // The name of the Service is refused: one that is not known would be waited for.
      const code = wild ? 0x80 : query.includes('echo') ? 0x85 : 0x83;
      const header = Buffer.from([1, 2, 0x81, code, 0, 1, 0, wild ? 1 : 0, 0, 0, 0, 0]);
      const answer = Buffer.from(wild ? [0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 5, 0, 4, 192, 0, 2, 1] : []);
      resolver.send(Buffer.concat([header, query.subarray(12), answer]), port, '127.0.0.1');
    });
    await new Promise<void>((bound) => resolver.bind(0, '127.0.0.1', bound));
    const script = caller({ services: { echo: '127.0.0.1', self: '127.0.0.1', name: 'echo' } });
    const search = 'a.svc.kubernetes.local svc.kubernetes.local kubernetes.local lab.test corp.test';
    try {
      const found = await calls({
        http: 9,
        dns: resolver.address().port,
        script: impatient(script),
        search,
      });
      expect(found).toContainEqual({ kind: 'search', to: '-', ok: false, answer: 'corp.test=192.0.2.1' });
    } finally {
      resolver.close();
    }
  });

  test('calls the pods of a thousand nodes, as with --deep', async () => {
    const script = caller({ pods: Object.fromEntries(Array.from({ length: 1000 }, (_, i) => [`echo-${i}`, '127.0.0.1'])) });
    const found = await calls({ http: 9, dns: 9, script: script.replaceAll('s_until() {', '$& echo "$1 called"; return') });
    expect(found.filter(({ kind }) => kind === 'pod')).toHaveLength(1000);
  }, 120_000);

  test('has reached a name server outside that refuses', async () => {
    const script = caller({ outside: '127.0.0.1' });
    expect(await calls({ http: 9, dns: 9, script: impatient(script) })).toContainEqual({
      kind: 'outside',
      to: '127.0.0.1',
      ok: true,
      answer: 'reached',
    });
  });
});

test('of many nodes each calls itself, the next and some others, and again the same when it is asked again', () => {
  const few = Array.from({ length: 50 }, (_, i) => i);
  expect(someOf(few, { at: 3, seed: 'x' })).toEqual(few);
  const many = Array.from({ length: 300 }, (_, i) => i);
  const called = many.map((at) => someOf(many, { at, seed: 'x' }));
  expect(called.every((peers, at) => peers[0] === at && peers.includes((at + 1) % 300) && peers.length <= 6)).toBe(true);
  // Nobody is left out.
  expect(new Set(called.flatMap((peers) => peers.slice(1))).size).toBe(300);
  expect(someOf(many, { at: 0, seed: 'x' })).not.toEqual(someOf(many, { at: 0, seed: 'y' }));
});

test('a label value is cut to what Kubernetes takes', () => {
  expect(observerLabel(`${'a'.repeat(62)}.b`)).toBe('a'.repeat(62));
  expect(observerLabel('cp-1')).toBe('cp-1');
});

describe('the script that holds the trial’s namespace', () => {
  let directory: string;
  beforeEach(async () => (directory = await mkdtemp(join(tmpdir(), 'slipway-verify-'))));
  afterEach(() => rm(directory, { recursive: true, force: true }));

  /** Runs the script itself, with a kubectl that writes down what it is asked for. */
  async function start(kubectl: string, change = (text: string) => text): Promise<{ script: Running }> {
    await writeFile(join(directory, 'kubectl'), `#!/bin/sh\nprintf '%s\\n' "$*" >>${directory}/calls\n${kubectl}\n`, { mode: 0o755 });
    await writeFile(join(directory, 'calls'), '');
    const script = objectsScript({ namespace: 'slipway-verify-1', manifest: 'kind: Namespace', pods: 1 })
      .replaceAll(KUBECTL, join(directory, 'kubectl'))
      .replaceAll(RUN, join(directory, 'run'));
    await writeFile(join(directory, 'script'), change(script));
    // In an object: as a promise itself, it would be awaited.
    return { script: run(join(directory, 'script')) };
  }
  const calls = async (): Promise<string[]> =>
    (await readFile(join(directory, 'calls'), 'utf8'))
      .trim()
      .split('\n')
      .map((line) => line.replace(/^-n \S+ /, '').split(' ')[0]!);
  const leftFiles = async (): Promise<string[]> => (await readdir(join(directory, 'run'))).filter((name) => name !== 'verify.lock');
  /** Not with `iterable`: that waits for the end of the process, even where the loop is left. */
  function untilOutput(script: Running, text: string): Promise<string> {
    return new Promise((resolve, reject) => {
      let said = '';
      script.stdout.on('data', (data: Buffer) => {
        said += String(data);
        if (said.includes(text)) resolve(said);
      });
      script.stdout.on('end', () => reject(new Error(`it ended without ${text}: ${said}`)));
    });
  }

  test('creates the objects, and removes them when its input ends', async () => {
    const { script } = await start('');
    await untilOutput(script, '@created');
    expect(await calls()).toEqual(['create']);
    script.stdin.end();
    await script;
    expect(await calls()).toEqual(['create', 'delete', 'delete', 'delete']);
    expect(await leftFiles()).toEqual([]);
  });

  test('removes them when its input ends while they are being created', async () => {
    const { script } = await start(`case $1 in create) : >${directory}/creating; exec sleep 600 ;; esac`);
    await execa('sh', ['-c', `until [ -e ${directory}/creating ]; do sleep 0.05; done`]);
    script.stdin.end();
    await script;
    expect(await calls()).toEqual(['create', 'delete', 'delete', 'delete']);
    expect(await leftFiles()).toEqual([]);
  });

  test('removes what was made when making it fails half-way', async () => {
    const { script } = await start(`case "$*" in *create*) echo 'namespace made'; echo 'Error: pods are forbidden' >&2; exit 1 ;; esac`);
    await untilOutput(script, '@problem the objects of the trial could not be made');
    await script;
    expect((await calls()).at(-1)).toBe('delete');
    expect(await leftFiles()).toEqual([]);
  });

  test('comes to its end when the API server hangs', async () => {
    const { script } = await start('exec sleep 600', (text) => text.replaceAll(/\b(CREATION|DELETION)='?\d+'?/g, '$1=1'));
    await untilOutput(script, '@problem the objects of the trial could not be made');
    await script;
    expect(await calls()).toEqual(['create', 'delete', 'delete', 'delete']);
  }, 20_000);

  test('makes nothing when another verification runs on the host', async () => {
    const { script: first } = await start('');
    await untilOutput(first, '@created');
    const script = (await readFile(join(directory, 'script'), 'utf8')).replace('flock -w 60', 'flock -n');
    await writeFile(join(directory, 'calls'), '');
    const second = await execa('sh', ['-s'], { input: script, reject: false });
    expect(second.stdout).toBe('@problem another verification runs on this host');
    expect(await calls()).toEqual(['']);
    first.stdin.end();
    await first;
  });
});

test('the trial is made first where the API has answered, and no host that hangs is waited for for ever', async () => {
  const fresh = clusterOf();
  const cluster = { ...fresh, hosts: fresh.hosts.map((host) => ({ ...host, roles: fresh.hosts[0]!.roles })) };
  const states = { 'w-2': { ...emptyState, probes: { nodes: nodesProbe('ready w-2 True') } } };
  const tried: string[] = [];
  const runner = async (host: string) => {
    tried.push(host);
    return { ...scriptedHost(host), open: () => ({ writeLine: () => {}, end: () => {}, done: new Promise<never>(() => {}) }) };
  };
  jest.useFakeTimers();
  try {
    const trying = runSmokeTest(context({ cluster, states, runner }), { checks: [], suffix: 'abc' });
    await jest.runAllTimersAsync();
    expect(tried).toEqual(['w-2', 'cp-1', 'w-1']);
    expect((await trying).problem).toBe('the smoke test on w-1 did not finish');
  } finally {
    jest.useRealTimers();
  }
});
