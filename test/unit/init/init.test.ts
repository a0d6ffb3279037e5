import { generateKeyPairSync } from 'node:crypto';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { SlipwayError } from '../../../src/base/errors.ts';
import type { Finding } from '../../../src/checks/check.ts';
import { completePath, privateKeyProblem } from '../../../src/cli/init/files.ts';
import { type InitOptions, runInit } from '../../../src/cli/init/init.ts';
import { keyId, type Probe, type ProbeResult } from '../../../src/cli/init/probe.ts';
import { aborted, back } from '../../../src/cli/ask/prompter.ts';
import { prompts } from '../../../src/cli/ask/prompts.ts';
import { parseCluster } from '../../../src/config/parse.ts';
import type { Facts } from '../../../src/facts/facts.ts';
import { healthy } from '../preflight/hosts.ts';
import { fakeIo, prompter, type Answers } from './io.ts';

let directory: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'slipway-init-'));
});
afterEach(() => rmSync(directory, { recursive: true }));

const file = () => join(directory, 'cluster.yaml');
const written = () => parseCluster(readFileSync(file(), 'utf8'), file()).cluster;
const options = (more: Partial<InitOptions> = {}): InitOptions => ({ file: file(), yes: false, input: true, ...more });

const facts = (host: string): Facts => healthy(`node-${host.split('.')[3]!}`, host);
const found = (host: string): ProbeResult => ({ kind: 'facts', facts: facts(host) });
const unreachable = (host: string, more: Partial<Extract<ProbeResult, { kind: 'error' }>> = {}): ProbeResult => ({
  kind: 'error',
  error: new SlipwayError(`${host} does not answer`, {
    code: 'REMOTE_UNREACHABLE',
    category: 'unreachable',
    where: { host },
    hint: `Start ${host}.`,
  }),
  ...more,
});

/** Answers for each host: the first look gives the first result, and so on; the last is repeated. */
function hosts(results: Record<string, readonly ProbeResult[]> = {}): Probe & { looks: string[][]; seen: Parameters<Probe>[0][] } {
  const left = new Map(Object.entries(results).map(([host, list]) => [host, [...list]]));
  const looks: string[][] = [];
  const seen: Parameters<Probe>[0][] = [];
  const probe: Probe = async (request, onResult) => {
    looks.push([...request.hosts]);
    seen.push(request);
    for (const host of request.hosts) {
      const list = left.get(host) ?? [found(host)];
      await Promise.resolve();
      onResult(host, list.length > 1 ? list.shift()! : list[0]!);
    }
  };
  return Object.assign(probe, { looks, seen });
}

async function run(answers: Answers, { more = {}, probe = hosts() }: { more?: Partial<InitOptions>; probe?: Probe } = {}) {
  const io = fakeIo({ interactive: true, env: { HOME: directory, XDG_STATE_HOME: join(directory, 'state') } });
  const questions = prompter(answers);
  const code = await runInit(options(more), io, { prompter: questions, probe, judge: () => [] });
  expect(questions.unused()).toEqual([]);
  return { code, io, questions };
}

/** What the wizard asks at its end. */
const SUMMARY = 'Is this the cluster';
const BACKUP = 'Off-host backup destination:';
const rows = ({ offered }: ReturnType<typeof prompter>) => offered.get('Is this the cluster that you want?')!.map(({ name }) => name);

describe('at a terminal', () => {
  test('three questions and a look at the proposals make a cluster of three hosts', async () => {
    const { code, io, questions } = await run({ 'Hosts:': ['10.0.0.[11-13]'], 'Name of': ['prod'] });
    expect(code).toBe(0);
    expect(questions.asked).toEqual(['Hosts:', 'Name of the cluster:', BACKUP, 'Is this the cluster that you want?']);
    expect(questions.offered.get('Is this the cluster that you want?')!.map(({ name }) => name)).toEqual([
      `Yes: write ${file()}`,
      'Show the file first',
      'Hosts            3: 10.0.0.11, 10.0.0.12, 10.0.0.13',
      'Name             prod',
      'Log in as        as ssh does',
      'With the key     as ssh does: the agent, ~/.ssh/id_*',
      'Kubernetes       1.37.4',
      'Control planes   node-11, node-12, node-13',
      'Ordinary pods    on every host',
      'Node network     where SSH goes',
      'Pod network      10.244.0.0/16',
      'Service network  10.96.0.0/16',
      'Between nodes    vxlan',
      'metrics-server   no',
      'Off-host backups none',
    ]);
    expect(written()).toMatchObject({
      name: 'prod',
      hosts: ['11', '12', '13'].map((n) => ({
        name: `node-${n}`,
        named: true,
        address: `10.0.0.${n}`,
        roles: ['control-plane', 'etcd', 'worker'],
      })),
    });
    expect(readFileSync(file(), 'utf8')).toContain(`
  # 3 control planes: the cluster survives the loss of any one of them.
  # They take ordinary pods too, as there is no other host.
  hosts:
    - { name: node-11, address: 10.0.0.11, roles: [control-plane, worker] }
`);
    expect(io.err()).toContain(`10.0.0.11  node-11, Debian GNU/Linux 12 (bookworm)
    kernel 6.1.0-40-amd64, amd64, cgroup v2
    2 CPUs, 4.0 GiB memory, 60.0 GiB free in /var/lib
    10.0.0.11/24 (eth0)
`);
    expect(io.err()).toContain(`Next: slipway plan -f ${file()} shows what would be done; slipway apply -f ${file()} does it.\n`);
    expect(io.out()).toBe('');
    expect(readdirSync(directory)).toEqual(['cluster.schema.json', 'cluster.yaml', 'state']);
  });

  test('every answer can be opened from the summary, and reaches the file', async () => {
    writeFileSync(join(directory, 'notes'), 'hello');
    writeFileSync(join(directory, 'id.pub'), 'ssh-ed25519 AAAA me');
    const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 1024 });
    writeFileSync(join(directory, 'id'), privateKey.export({ type: 'pkcs1', format: 'pem' }));
    const { questions } = await run(
      {
        'Hosts:': ['10.0.0.999', 'root@10.0.0.[11-16]:2222'],
        'Name of': ['Prod', 'prod'],
        [SUMMARY]: ['identityFile', 'controlPlanes', 'shared', 'podCidr', 'serviceCidr', 'flannel', 'metricsServer', 'kubernetesVersion'],
        'With which key?': [' '],
        'Path of': ['/nowhere/key', join(directory, 'notes'), join(directory, 'id.pub'), join(directory, 'id')],
        'How many': ['1'],
        'Which host': ['10.0.0.14:2222'],
        'Shall control planes': [true],
        'Network for pods': ['10.50.0.0/16'],
        'Network for services': ['10.50.1.0/24', '10.51.0.0/16'],
        'How shall pods': ['wireguard'],
        'Install metrics': [true],
        'Which Kubernetes?': ['1.36.8'],
      },
      { probe: hosts(Object.fromEntries(['11', '12', '13', '14', '15', '16'].map((n) => [`10.0.0.${n}:2222`, [found(`10.0.0.${n}`)]]))) },
    );
    expect(questions.asked.filter((line) => line.startsWith('  refused'))).toEqual([
      '  refused: 10.0.0.999 is not an IPv4 address',
      '  refused: has capital letters',
      '  refused: there is no such file',
      '  refused: this is not a private key',
      '  refused: this is the public key: name the private one, which has no .pub',
      '  refused: overlaps 10.50.0.0/16, where pods are',
    ]);
    const cluster = written();
    expect(cluster).toMatchObject({
      name: 'prod',
      kubernetes: { version: '1.36.8' },
      network: { podCidr: '10.50.0.0/16', serviceCidr: '10.51.0.0/16', flannel: { backend: 'wireguard' } },
      addons: { metricsServer: true },
    });
    expect(cluster.hosts.map(({ name, roles }) => [name, roles.join()])).toEqual([
      ['node-11', 'worker'],
      ['node-12', 'worker'],
      ['node-13', 'worker'],
      ['node-14', 'control-plane,etcd,worker'],
      ['node-15', 'worker'],
      ['node-16', 'worker'],
    ]);
    expect(cluster.hosts[0]!.ssh).toMatchObject({ user: 'root', port: 2222 });
    expect(readFileSync(file(), 'utf8')).toContain('ssh: { user: root, identityFile: id }');
  });

  const recipient = 'age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p';

  test('a directory for off-host backups becomes spec.backup, and a private key is refused as the recipient', async () => {
    const { questions } = await run({
      'Hosts:': ['10.0.0.11'],
      [BACKUP]: ['backups', 's3://bucket', '/var/backups/slipway', '/mnt/nfs/', '/mnt/backup/'],
      'Public key': [back, 'AGE-SECRET-KEY-1ABC', recipient],
    });
    expect(questions.asked.filter((line) => line.startsWith('  refused'))).toHaveLength(4);
    expect(written().backup).toMatchObject({ to: ['/mnt/backup'], recipients: [recipient] });
    expect(rows(questions)).toContain('Off-host backups daily to /mnt/backup/');
  });

  test.each([
    ['https://minio.example.com:9000/backups', { endpoint: 'https://minio.example.com:9000', prefix: '', region: 'us-east-1' }],
    ['https://s3.eu-west-1.amazonaws.com/backups/k8s/prod', { prefix: 'k8s/prod', region: 'eu-west-1' }],
    ['https://backups.s3.eu-west-1.amazonaws.com/prod', { endpoint: 'https://s3.eu-west-1.amazonaws.com', prefix: 'prod' }],
  ])('the bucket %s becomes spec.backup', async (url, s3) => {
    const credentialsFile = join(directory, 's3.ini');
    writeFileSync(credentialsFile, '');
    await run({ 'Hosts:': ['10.0.0.11'], [BACKUP]: [url], 'File with': ['~/missing', credentialsFile], 'Public key': [recipient] });
    expect(written().backup).toMatchObject({ to: [{ s3: { ...s3, bucket: 'backups', credentialsFile } }] });
  });

  test('flags answer the question about backups, and half of them is an error', async () => {
    const more = { host: ['10.0.0.11'], name: 'a', backupTo: '/mnt/backup' };
    await expect(run({}, { more })).rejects.toMatchObject({ code: 'FLAG_INVALID' });
    const { questions } = await run({}, { more: { ...more, backupRecipient: recipient } });
    expect(questions.asked).not.toContain(BACKUP);
    expect(written().backup?.to).toEqual(['/mnt/backup']);
  });

  test('the user that the login succeeded with is written', async () => {
    await run(
      { 'Hosts:': ['10.0.0.11'] },
      { probe: hosts({ '10.0.0.11': [{ kind: 'facts', facts: facts('10.0.0.11'), user: 'alice' }] }) },
    );
    expect(readFileSync(file(), 'utf8')).toContain('  ssh: { user: alice }');
  });

  test('Escape leads to the question before, with its answer in place', async () => {
    await run({ 'Hosts:': ['10.0.0.11', '10.0.0.12'], 'Name of': [back, 'one', 'two'], [BACKUP]: ['', back], [SUMMARY]: [back] });
    expect(written()).toMatchObject({ name: 'two', hosts: [{ address: '10.0.0.12' }] });
  });

  test('what no longer fits after a change is proposed anew', async () => {
    await run({
      'Hosts:': ['10.0.0.[11-13]', '10.0.0.[12-13]'],
      [SUMMARY]: ['controlPlanes', 'hosts'],
      'How many': ['1'],
      'Which host': ['10.0.0.11'],
    });
    expect(written().hosts.map(({ name, roles }) => [name, roles[0]])).toEqual([
      ['node-12', 'control-plane'],
      ['node-13', 'worker'],
    ]);
  });

  test('hosts are looked at before the next question, once, and again only when they are reached in another way', async () => {
    const probe = hosts();
    await run(
      {
        'Hosts:': ['10.0.0.11'],
        'Name of': [
          (() => {
            expect(probe.looks).toEqual([['10.0.0.11']]);
            return 'a';
          }) as () => never,
        ],
        [SUMMARY]: ['name', 'user'],
        'Log in as': ['admin'],
      },
      { probe },
    );
    expect(probe.looks).toEqual([['10.0.0.11'], ['10.0.0.11']]);
    expect(probe.seen.map(({ cluster }) => cluster.hosts[0]!.ssh.user)).toEqual([undefined, 'admin']);
  });

  test('too few hosts for --control-planes are said above the summary, where either can be changed', async () => {
    const more = { controlPlanes: 3, force: true };
    const { io } = await run({ 'Hosts:': ['10.0.0.11', '10.0.0.[11-14]'], 'This cannot be': ['hosts'] }, { more });
    expect(io.err()).toContain('3 control planes are not possible with 1 host');
    expect(written().hosts.filter(({ roles }) => roles.includes('control-plane'))).toHaveLength(3);
    await run({ 'Hosts:': ['10.0.0.11'], 'This cannot be': ['controlPlanes'] }, { more });
    expect(written().hosts).toHaveLength(1);
  });

  test('a path that cannot be checked is completed, and refused as a key', () => {
    symlinkSync('loop', join(directory, 'loop'));
    expect(completePath('~/lo', directory)).toEqual(['~/loop']);
    expect(privateKeyProblem('~/loop', directory)).toBe('its symbolic links form a loop');
  });

  test('flags answer their questions', async () => {
    const more = { host: ['10.0.0.11'], user: 'admin', identityFile: '~/key', name: 'a', flannel: 'host-gw' } as const;
    const { questions } = await run({}, { more });
    expect(questions.asked).toEqual([BACKUP, 'Is this the cluster that you want?']);
    expect(written()).toMatchObject({ name: 'a', network: { flannel: { backend: 'host-gw' } } });
  });

  test('Ctrl-C writes no cluster file and loses nothing: the next wizard goes on from there', async () => {
    const leave = (() => {
      throw aborted();
    }) as () => never;
    await expect(run({ 'Hosts:': ['10.0.0.[11-12]'], 'Name of': ['kept'], [SUMMARY]: [leave] })).rejects.toMatchObject({
      code: 'ABORTED',
      category: 'aborted',
      hint: 'your answers are kept: run the same command to resume',
    });
    expect(readdirSync(directory)).toEqual(['state']);
    const { questions } = await run({});
    expect(questions.asked).toEqual(['Continue from there?', 'Is this the cluster that you want?']);
    expect(written()).toMatchObject({ name: 'kept', hosts: [{ name: 'node-11' }, { name: 'node-12' }] });
    // What was written is kept no longer.
    const again = await run({ 'Hosts:': ['10.0.0.14'] }, { more: { force: true } });
    expect(again.questions.asked[0]).toBe('Hosts:');
  });

  test.each([
    { again: {}, user: 'admin', name: 'kept' },
    { again: { name: 'other' }, user: 'ubuntu', name: 'other' },
  ])('answers are kept beside --host too, and Escape does not lose them; new flags come first: $again', async ({ again, user, name }) => {
    const leave = (() => {
      throw aborted();
    }) as () => never;
    const more = { host: ['ubuntu@10.0.0.11'] };
    const answers = { 'Name of': ['kept'], [SUMMARY]: ['user', 'metricsServer', leave], 'Log in as': ['admin'], 'Install metrics': [true] };
    await expect(run(answers, { more })).rejects.toMatchObject({ hint: 'your answers are kept: run the same command to resume' });
    await run({ 'Continue from there': [back, true] }, { more: { ...more, ...again } });
    expect(written()).toMatchObject({ name, addons: { metricsServer: true }, hosts: [{ ssh: { user } }] });
  });

  test('what is typed and then left by Escape changes nothing', async () => {
    await run({ 'Hosts:': ['10.0.0.[11-12]', '10.0.0.13', back], 'Name of': [back, 'a'], [SUMMARY]: ['hosts'] });
    expect(written().hosts.map(({ name }) => name)).toEqual(['node-13']);
  });

  test('answers that are kept need not be taken, and what cannot be read is none', async () => {
    const leave = (() => {
      throw aborted();
    }) as () => never;
    await expect(run({ 'Hosts:': ['10.0.0.11'], 'Name of': [leave] })).rejects.toMatchObject({ code: 'ABORTED' });
    await run({ 'Continue from there': [false], 'Hosts:': ['10.0.0.12'] });
    expect(written().hosts).toMatchObject([{ address: '10.0.0.12' }]);
    await expect(run({ 'Hosts:': ['10.0.0.11'], 'Name of': [leave] }, { more: { force: true } })).rejects.toMatchObject({
      code: 'ABORTED',
    });
    const kept = join(directory, 'state/slipway/init');
    writeFileSync(join(kept, readdirSync(kept)[0]!), '{"hosts":[{"address":"-oProxyCommand=x"}]}');
    const { questions } = await run({ 'Hosts:': ['10.0.0.11'] }, { more: { force: true } });
    expect(questions.asked[0]).toBe('Hosts:');
  });

  test('Ctrl-C while hosts are looked at stops the looking', async () => {
    const io = fakeIo({ interactive: true, env: { HOME: directory, XDG_STATE_HOME: directory } });
    const probe: Probe = ({ signal }) =>
      new Promise((_, reject) => {
        signal.addEventListener('abort', () => reject(new SlipwayError('interrupted', { code: 'ABORTED', category: 'aborted' })));
        queueMicrotask(() => io.interrupt());
      });
    await expect(runInit(options(), io, { prompter: prompter({ 'Hosts:': ['10.0.0.11'] }), probe, judge: () => [] })).rejects.toMatchObject(
      {
        code: 'ABORTED',
      },
    );
  });

  test('a file that is there is only replaced after a question', async () => {
    writeFileSync(file(), 'precious');
    await expect(run({})).rejects.toMatchObject({ code: 'ABORTED' });
    expect(readFileSync(file(), 'utf8')).toBe('precious');
    await run({ 'Write a new one': [true], 'Hosts:': ['10.0.0.11'] });
    expect(written().hosts).toHaveLength(1);
  });

  const swap: Finding = { check: 'swap', severity: 'error', hosts: ['node-11'], what: 'swap is on', hint: 'Switch it off.' };
  test.each([
    { name: 'the person chooses what to go on with', wanted: undefined, findings: [], goes: 'plan' },
    { name: 'who has come to install is not asked whether to', wanted: 'apply', findings: [], goes: 'apply' },
    { name: 'but where a host must be mended first', wanted: 'apply', findings: [swap], goes: 'plan' },
  ] as const)('$name', async ({ wanted, findings, goes }) => {
    const io = fakeIo({ interactive: true, env: { HOME: directory, XDG_STATE_HOME: directory } });
    const went: string[] = [];
    const exitCode = await runInit(options(), io, {
      prompter: prompter({ 'Hosts:': ['10.0.0.11'], 'What now?': ['plan'] }),
      probe: hosts(),
      judge: () => [...findings],
      next: { wanted, run: async (verb) => (went.push(verb), 2) },
    });
    expect({ exitCode, went }).toEqual({ exitCode: 2, went: [goes] });
  });

  test('Ctrl-C at the question what to go on with says that the file is written', async () => {
    const io = fakeIo({ interactive: true, env: { HOME: directory, XDG_STATE_HOME: directory } });
    const leave = (): never => {
      throw aborted();
    };
    const left = runInit(options(), io, {
      prompter: prompter({ 'Hosts:': ['10.0.0.11'], 'What now?': [leave] }),
      probe: hosts(),
      judge: () => [],
      next: { wanted: undefined, run: async () => 0 },
    });
    await expect(left).rejects.toMatchObject({ code: 'ABORTED', message: expect.stringContaining('cluster.yaml is written') });
    expect(written().hosts).toHaveLength(1);
  });

  test('a user that all hosts have stands in the file once', async () => {
    await run({ 'Hosts:': ['ops@10.0.0.11 ops@10.0.0.12'] });
    expect(written().hosts.map(({ ssh }) => ssh.user)).toEqual(['ops', 'ops']);
    expect(readFileSync(join(directory, 'cluster.yaml'), 'utf8').match(/user: ops/g)).toHaveLength(1);
  });

  test.each([
    { typed: 'ubuntu@10.0.0.11', also: [], users: ['admin'], row: 'admin' },
    { typed: 'a@10.0.0.11 b@10.0.0.12', also: [], users: ['admin', 'admin'], row: 'admin' },
    { typed: 'a@10.0.0.11 10.0.0.12', also: [], users: ['a', 'admin'], row: 'admin (one host has its own)' },
    { typed: 'a@10.0.0.11 10.0.0.12', also: [true], users: ['admin', 'admin'], row: 'admin' },
  ])('another user in the summary makes $users of $typed', async ({ typed, also, users, row }) => {
    const { questions } = await run({ 'Hosts:': [typed], [SUMMARY]: ['user'], 'Log in as': ['admin'], 'Also for': also });
    expect(written().hosts.map(({ ssh }) => ssh.user)).toEqual(users);
    expect(rows(questions)).toContain(`Log in as        ${row}`);
  });

  test('hosts come from the file of another tool, with their names, users, keys and control planes', async () => {
    const inventory = join(directory, 'hosts.ini');
    writeFileSync(
      inventory,
      `[kube_control_plane]
a ansible_host=10.0.0.13 ansible_user=ops
[kube_node]
a
b ansible_host=10.0.0.11 ansible_ssh_private_key_file=~/.ssh/b
c ansible_host=10.0.0.12
`,
    );
    const { questions } = await run({ 'Hosts:': [inventory], 'Which of them?': [['10.0.0.13', '10.0.0.11']] });
    expect(questions.offered.get('Which of them?')!.map(({ name }) => name)).toEqual(['a=ops@10.0.0.13', 'b=10.0.0.11', 'c=10.0.0.12']);
    expect(written().hosts.map(({ name, roles, ssh }) => [name, roles[0], ssh.user])).toEqual([
      ['a', 'control-plane', 'ops'],
      ['b', 'worker', undefined],
    ]);
    expect(readFileSync(file(), 'utf8')).toContain('- { name: b, address: 10.0.0.11, ssh: { identityFile: ~/.ssh/b } }');
  });

  test('a second cluster in a directory is not given the name of the first, by which it would get its keys; who takes it is told', async () => {
    mkdirSync(join(directory, 'infra/infra.state'), { recursive: true });
    const second = async (answers: Answers) => {
      const path = join(directory, 'infra/staging.yaml');
      rmSync(path, { force: true });
      const { io } = await run({ 'Hosts:': ['10.0.0.11'], ...answers }, { more: { file: path } });
      return [parseCluster(readFileSync(path, 'utf8'), path).cluster.name, io.err().includes('infra.state already exists')];
    };
    expect(await second({})).toEqual([expect.stringMatching(/^k8s-/), false]);
    expect(await second({ 'Name of': ['infra'] })).toEqual(['infra', true]);
  });

  test('a name that was given twice is refused, and not left out', async () => {
    const more = { yes: true, host: ['w=10.0.0.11,w=10.0.0.12'] };
    await expect(run({}, { more })).rejects.toMatchObject({ code: 'CLUSTER_FILE_INVALID' });
  });

  test('a file that cannot be written is refused before the first question', async () => {
    await expect(run({}, { more: { file: directory } })).rejects.toMatchObject({ code: 'CLUSTER_FILE_UNWRITABLE' });
  });

  test('a home in which no answers can be kept is no reason to fail', async () => {
    writeFileSync(join(directory, 'state'), '');
    expect((await run({ 'Hosts:': ['10.0.0.11'] })).code).toBe(0);
  });

  test('nobody logs in to a host of a file before it is chosen', async () => {
    const inventory = join(directory, 'hosts.ini');
    writeFileSync(inventory, '[all]\n10.0.0.11\n10.0.0.12\n');
    const probe = hosts();
    await run({ 'Hosts:': [inventory], 'Which of them?': [['10.0.0.12']] }, { probe });
    expect(probe.looks).toEqual([['10.0.0.12']]);
  });

  test('an inventory that is pasted keeps its control planes', async () => {
    await run({ 'Hosts:': ['[workers]\r10.0.0.11\r10.0.0.12\r[masters]\r10.0.0.13\r'] });
    expect(written().hosts.map(({ roles }) => roles[0])).toEqual(['worker', 'worker', 'control-plane']);
  });

  test('a host of a file keeps its key and its role when its name is corrected', async () => {
    const inventory = join(directory, 'hosts.ini');
    writeFileSync(
      inventory,
      '[masters]\nm ansible_host=10.0.0.13 ansible_ssh_private_key_file=~/.ssh/m\n[workers]\n10.0.0.11\n10.0.0.12\n',
    );
    await run({ 'Hosts:': [inventory, '10.0.0.13 10.0.0.11 10.0.0.12'], [SUMMARY]: ['hosts'] });
    expect(written().hosts.map(({ name, roles, ssh }) => [name, roles[0], ssh.identityFile])).toEqual([
      ['node-13', 'control-plane', expect.stringContaining('.ssh/m')],
      ['node-11', 'worker', undefined],
      ['node-12', 'worker', undefined],
    ]);
  });
});

describe('host keys that are not known', () => {
  const question = (host: string) => ({ host, address: host, type: 'ssh-ed25519', fingerprint: `SHA256:${host}` });
  const unknown = (host: string): ProbeResult => ({ kind: 'unknown-key', question: question(host) });

  test('are shown together and confirmed once', async () => {
    const probe = hosts({
      '10.0.0.11': [unknown('10.0.0.11'), found('10.0.0.11')],
      '10.0.0.12': [unknown('10.0.0.12'), found('10.0.0.12')],
    });
    const { io, questions } = await run({ 'Hosts:': ['10.0.0.[11-12]'], 'Are these their keys': [true] }, { probe });
    expect(questions.asked.filter((message) => message.includes('key'))).toEqual(['Are these their keys, all of them?']);
    expect(io.err()).toContain('  10.0.0.11  ssh-ed25519  SHA256:10.0.0.11\n  10.0.0.12  ssh-ed25519  SHA256:10.0.0.12\n');
    expect(probe.looks).toEqual([
      ['10.0.0.11', '10.0.0.12'],
      ['10.0.0.11', '10.0.0.12'],
    ]);
    expect([...probe.seen[1]!.accepted]).toEqual([keyId(question('10.0.0.11')), keyId(question('10.0.0.12'))]);
  });

  test('are not accepted by silence', async () => {
    const probe = hosts({ '10.0.0.11': [unknown('10.0.0.11')] });
    await run({ 'Hosts:': ['10.0.0.11'], '10.0.0.11: not checked': ['keep'] }, { probe });
    expect(probe.looks).toHaveLength(1);
    expect(written().hosts).toMatchObject([{ address: '10.0.0.11', named: false }]);
  });

  test('of a jump host are asked for once, then those of the hosts behind it', async () => {
    const jump: ProbeResult = { kind: 'unknown-key', question: question('bastion') };
    const probe = hosts({ '10.0.0.11': [jump, unknown('10.0.0.11'), found('10.0.0.11')], '10.0.0.12': [jump, found('10.0.0.12')] });
    const { questions } = await run({ 'Hosts:': ['10.0.0.[11-12]'], 'Is that its key?': [true, true] }, { probe });
    expect(questions.asked.filter((message) => message === 'Is that its key?')).toHaveLength(2);
    expect(probe.looks).toEqual([['10.0.0.11', '10.0.0.12'], ['10.0.0.11', '10.0.0.12'], ['10.0.0.11']]);
  });

  test('are never accepted by --yes', async () => {
    const io = fakeIo({ interactive: true });
    const probe = hosts({ '10.0.0.11': [unknown('10.0.0.11')] });
    await expect(runInit(options({ yes: true, host: ['10.0.0.11'] }), io, { probe, judge: () => [] })).rejects.toMatchObject({
      code: 'INIT_HOSTS_FAILED',
      category: 'unreachable',
      errors: [{ code: 'HOST_KEY_UNKNOWN', where: { host: '10.0.0.11' } }],
    });
    expect(probe.looks).toHaveLength(1);
    expect(readdirSync(directory)).toEqual([]);
  });
});

describe('hosts that fail', () => {
  const two = { 'Hosts:': ['10.0.0.[11-12]'] };
  const refused = (host: string, methods: 'key' | 'password' = 'key'): ProbeResult => ({
    kind: 'error',
    error: new SlipwayError(`root@${host} refused the login`, { code: 'AUTH_REFUSED', category: 'unreachable', where: { host } }),
    wanted: methods === 'key' ? undefined : { kind: 'password', subject: `root@${host}`, host },
  });

  test('may be tried again', async () => {
    const probe = hosts({ '10.0.0.12': [unreachable('10.0.0.12'), found('10.0.0.12')] });
    const { io } = await run({ ...two, '10.0.0.12: what now?': ['again'] }, { probe });
    expect(io.err()).toContain('error 10.0.0.12: 10.0.0.12 does not answer [REMOTE_UNREACHABLE]\n    next: Start 10.0.0.12.\n');
    expect(written().hosts.map(({ name }) => name)).toEqual(['node-11', 'node-12']);
  });

  test('may be left out', async () => {
    await run({ ...two, '10.0.0.12: what now?': ['drop'] }, { probe: hosts({ '10.0.0.12': [unreachable('10.0.0.12')] }) });
    expect(written().hosts.map(({ address }) => address)).toEqual(['10.0.0.11']);
  });

  test('may stay in the file, without a name, and are no control planes by choice', async () => {
    await run({ ...two, '10.0.0.11: what now?': ['keep'] }, { probe: hosts({ '10.0.0.11': [unreachable('10.0.0.11')] }) });
    expect(written().hosts.map(({ name, named, roles }) => [name, named, roles[0]])).toEqual([
      ['10.0.0.11', false, 'worker'],
      ['node-12', true, 'control-plane'],
    ]);
  });

  test.each([
    ['keep', ['10.0.0.11', '10.0.0.12']],
    ['drop', ['10.0.0.11']],
  ])('by never answering are not waited for after Enter: %s', async (decision, addresses) => {
    const io = fakeIo({ interactive: true, env: { HOME: directory, XDG_STATE_HOME: directory } });
    const probe: Probe = ({ signal }, onResult) => {
      onResult('10.0.0.11', found('10.0.0.11'));
      return new Promise((resolve) => signal.addEventListener('abort', () => resolve()));
    };
    let waits = 0;
    const wait = async (): Promise<undefined> => void expect(++waits).toBe(1);
    await runInit(options(), io, {
      prompter: { ...prompter({ ...two, '10.0.0.12: no answer yet': [decision] }), wait },
      probe,
      judge: () => [],
    });
    expect(written().hosts.map(({ address }) => address)).toEqual(addresses);
  });

  test('with one reason are one question', async () => {
    const all = ['11', '12', '13', '14', '15', '16'].map((n) => `10.0.0.${n}`);
    const probe = hosts(Object.fromEntries(all.map((host) => [host, [unreachable(host), found(host)]])));
    const { io } = await run({ 'Hosts:': ['10.0.0.11-16'], '10.0.0.11, 10.0.0.12, 10.0.0.13 and 3 more: what now?': ['again'] }, { probe });
    expect(io.err()).toContain(
      'error 10.0.0.11, 10.0.0.12, 10.0.0.13 and 3 more: HOST does not answer [REMOTE_UNREACHABLE]\n    next: Start HOST.\n',
    );
  });

  test('can be logged in to as another user, with another key, and alone', async () => {
    const probe = hosts({
      '10.0.0.12': [refused('10.0.0.12'), found('10.0.0.12')],
      '10.0.0.13': [refused('10.0.0.13'), found('10.0.0.13')],
    });
    await run(
      {
        'Hosts:': ['10.0.0.[11-13]'],
        '10.0.0.12, 10.0.0.13: what now?': ['single'],
        '10.0.0.12: what now?': ['user'],
        '10.0.0.13: what now?': ['user'],
        'Log in as': ['ops', 'admin'],
      },
      { probe },
    );
    expect(written().hosts.map(({ ssh }) => ssh.user)).toEqual([undefined, 'ops', 'admin']);
  });

  test('all of them: another user is for all', async () => {
    const probe = hosts({
      '10.0.0.11': [refused('10.0.0.11'), found('10.0.0.11')],
      '10.0.0.12': [refused('10.0.0.12'), found('10.0.0.12')],
    });
    await run({ ...two, '10.0.0.11, 10.0.0.12: what now?': ['user'], 'Log in as': ['admin'] }, { probe });
    expect(readFileSync(file(), 'utf8')).toContain('ssh: { user: admin }');
  });

  test('share one password, which is asked for after their keys were refused and is kept nowhere', async () => {
    const probe = hosts(
      Object.fromEntries(
        ['10.0.0.11', '10.0.0.12'].map((host) => [host, [refused(host, 'password'), refused(host, 'password'), found(host)]]),
      ),
    );
    const { io, questions } = await run(
      { ...two, '10.0.0.11, 10.0.0.12: what now?': ['secret', 'secret'], 'Password:': ['wrong-horse', 'right-horse'] },
      { probe },
    );
    expect(questions.offered.get('10.0.0.11, 10.0.0.12: what now?')![0]!.name).toBe(
      'No SSH key was accepted: type the password of root, the same for all 2',
    );
    const told = probe.seen.map(({ secret }) => secret({ kind: 'sudo-password', subject: 'root@10.0.0.12', host: '10.0.0.12' }));
    expect(told.at(-1)).toBe('right-horse');
    const state = readdirSync(join(directory, 'state'), { recursive: true, encoding: 'utf8' });
    expect(state.filter((name) => name.endsWith('.json'))).toEqual([]);
    expect(io.err() + readFileSync(file(), 'utf8')).not.toMatch(/horse/);
  });

  test('are not sent a password again that they have refused', async () => {
    const host = '10.0.0.12';
    const probe = hosts({ [host]: [refused(host, 'password'), refused(host, 'password'), found(host)] });
    const told: (string | undefined)[] = [];
    const telling: Probe = (request, onResult) => {
      if (request.hosts.includes(host)) told.push(request.secret({ kind: 'password', subject: `root@${host}`, host }));
      return probe(request, onResult);
    };
    await run(
      { ...two, '10.0.0.12: what now?': ['secret', 'again'], 'Password:': ['wrong-horse'] },
      { probe: Object.assign(telling, probe) },
    );
    expect(told).toEqual([undefined, 'wrong-horse', undefined]);
  });

  test('are told the passwords of the environment', async () => {
    const secrets = { SLIPWAY_SSH_PASSWORD: 'a', SLIPWAY_JUMP_PASSWORD: 'b', SLIPWAY_KEY_PASSPHRASE: 'c', SLIPWAY_SUDO_PASSWORD: 'd' };
    const probe = hosts();
    await runInit(options({ yes: true, host: ['10.0.0.11'] }), { ...fakeIo({ interactive: false }), secrets }, { probe, judge: () => [] });
    const kinds = ['password', 'jump-password', 'passphrase', 'sudo-password', 'answer'] as const;
    expect(kinds.map((kind) => probe.seen[0]!.secret({ kind, subject: 'x', host: 'y' }))).toEqual(['a', 'b', 'c', 'd', undefined]);
  });

  test('hand a password on to the command that follows, for the hosts that took it alone', async () => {
    const io = fakeIo({ interactive: true, env: { HOME: directory, XDG_STATE_HOME: directory } });
    const told: (string | undefined)[] = [];
    await runInit(options(), io, {
      prompter: prompter({
        'Hosts:': ['10.0.0.[11-13]'],
        '10.0.0.12, 10.0.0.13: what now?': ['secret'],
        'Password:': ['right-horse'],
        '10.0.0.13: what now?': ['keep'],
      }),
      probe: hosts({
        '10.0.0.12': [refused('10.0.0.12', 'password'), found('10.0.0.12')],
        '10.0.0.13': [refused('10.0.0.13', 'password')],
      }),
      judge: () => [],
      next: {
        wanted: 'apply',
        async run(_verb, _file, confided) {
          const later = prompts({ ...io, confided }, { options: { input: false, yes: false } });
          for (const { name } of written().hosts) told.push(await later.secret({ kind: 'password', subject: `root@${name}`, host: name }));
          return 0;
        },
      },
    });
    expect(told).toEqual([undefined, 'right-horse', undefined]);
  });

  test('because they are there twice are named', async () => {
    const same = found('10.0.0.11');
    const probe = hosts({ '10.0.0.11': [same], 'db.example.com': [same] });
    const { io } = await run({ 'Hosts:': ['10.0.0.11 db.example.com'], 'db.example.com cannot': ['drop'] }, { probe });
    expect(io.err()).toContain('db.example.com is the same host as 10.0.0.11 [INIT_HOST_TWICE]');
    expect(written().hosts).toHaveLength(1);
  });

  test('stop a run without a terminal before anything is written', async () => {
    const probe = hosts({ '10.0.0.12': [unreachable('10.0.0.12')] });
    await expect(
      runInit(options({ yes: true, host: ['10.0.0.11-12'] }), fakeIo({ interactive: false }), { probe, judge: () => [] }),
    ).rejects.toMatchObject({
      code: 'INIT_HOSTS_FAILED',
      category: 'unreachable',
      message: '1 of 2 hosts cannot be checked; nothing was written',
      hint: 'With --no-connect the file is written without checking the hosts.',
    });
    expect(readdirSync(directory)).toEqual([]);
  });
});

describe('without a terminal', () => {
  const run = (more: Partial<InitOptions>, probe: Probe = hosts()) => {
    const io = fakeIo({ interactive: false, env: { HOME: directory } });
    return { io, done: runInit(options({ yes: true, ...more }), io, { probe, judge: () => [] }) };
  };

  test('flags say everything', async () => {
    const more = {
      host: ['10.0.0.[11-12]', 'db=ops@10.0.0.13'],
      user: 'admin',
      port: 2222,
      identityFile: join(directory, 'keys/id'),
      knownHosts: '/etc/known_hosts',
      jump: ['bastion'],
      name: 'prod',
      kubernetesVersion: '1.36.1',
      controlPlanes: 1,
      metricsServer: true,
    };
    expect(await run(more).done).toBe(0);
    expect(readFileSync(file(), 'utf8')).toContain(
      'ssh: { user: admin, port: 2222, identityFile: keys/id, knownHosts: /etc/known_hosts, jump: [bastion] }',
    );
    expect(written()).toMatchObject({
      name: 'prod',
      kubernetes: { version: '1.36.1' },
      addons: { metricsServer: true },
      hosts: [
        { name: 'node-11', roles: ['control-plane', 'etcd'] },
        { name: 'node-12', roles: ['worker'] },
        { name: 'db', roles: ['worker'], ssh: { user: 'ops', port: 2222, jump: ['bastion'] } },
      ],
    });
  });

  test('the smallest command line is enough', async () => {
    expect(await run({ host: ['10.0.0.11'] }).done).toBe(0);
    expect(written().hosts).toMatchObject([{ roles: ['control-plane', 'etcd', 'worker'] }]);
  });

  test('--no-connect writes without looking', async () => {
    const probe = hosts();
    expect(await run({ host: ['a.example.com', 'b.example.com'], connect: false }, probe).done).toBe(0);
    expect(probe.looks).toEqual([]);
    expect(written().hosts.map(({ address, roles }) => [address, roles[0]])).toEqual([
      ['a.example.com', 'control-plane'],
      ['b.example.com', 'worker'],
    ]);
  });

  test('--no-connect takes a private network that the hosts are given in', async () => {
    expect(await run({ host: ['10.0.0.[11-12]'], privateNetwork: '10.0.0.0/24', connect: false }).done).toBe(0);
  });

  test('- writes to standard output', async () => {
    const { io, done } = run({ file: '-', host: ['10.0.0.11'] });
    expect(await done).toBe(0);
    expect(parseCluster(io.out(), 'c').cluster.hosts).toHaveLength(1);
    expect(io.out()).not.toContain('$schema');
  });

  test.each([
    [{ host: ['10.0.0.300'] }, 'HOSTS_INVALID', 'Write for instance --host 10.0.0.[11-13] or --host cp-1=admin@10.0.0.11:22.'],
    [{ host: ['10.0.0.11'], controlPlanes: 2 }, 'CONTROL_PLANES_INVALID', 'Use --control-planes with 1.'],
    [{ host: ['10.0.0.11'], privateNetwork: '10.9.0.0/16' }, 'NETWORK_NOT_FOUND', 'It is in 10.0.0.0/24.'],
    [{ host: ['10.0.0.11'], privateNetwork: 'eth1' }, 'NETWORK_INVALID', 'For instance --private-network 10.0.0.0/24.'],
    [{ host: ['10.0.0.11'], privateNetwork: 'eth1', connect: false }, 'NETWORK_INVALID', 'For instance --private-network 10.0.0.0/24.'],
    [
      { host: ['203.0.113.1'], privateNetwork: '10.0.0.0/24', connect: false },
      'NETWORK_NOT_FOUND',
      'Let init check it, or remove it. Or name no node network, and give each host its privateAddress in the file.',
    ],
    [{ host: ['10.0.0.11'], name: 'Prod' }, 'FLAG_INVALID', 'For instance --name prod.'],
    [{ host: ['10.0.0.11'], port: 0 }, 'FLAG_INVALID', undefined],
    [{ host: ['10.0.0.11'], kubernetesVersion: '1.36' }, 'FLAG_INVALID', 'For instance --kubernetes-version 1.37.4.'],
    [{ host: ['10.0.0.11'], jump: ['a b'] }, 'FLAG_INVALID', 'For instance --jump [user@]host[:port].'],
    [{ host: ['10.0.0.11'], user: '-o' }, 'FLAG_INVALID', undefined],
  ])('%j is %s', async (more, code, hint) => {
    await expect(run(more).done).rejects.toMatchObject({ code, category: 'usage', hint });
    expect(readdirSync(directory)).toEqual([]);
  });

  test('all flags that are missing are named at once', async () => {
    await expect(run({ yes: false }).done).rejects.toMatchObject({
      code: 'QUESTION_UNANSWERABLE',
      category: 'usage',
      message: expect.stringContaining('--host and --yes are missing'),
    });
    await expect(run({}).done).rejects.toMatchObject({ message: expect.stringContaining('--host is missing') });
    await expect(run({ host: ['10.0.0.11'], yes: false }).done).rejects.toMatchObject({
      message: expect.stringContaining('--yes is missing'),
    });
  });

  test('a file that is there is only replaced with --force', async () => {
    writeFileSync(file(), 'precious');
    await expect(run({ host: ['10.0.0.11'] }).done).rejects.toMatchObject({ code: 'CLUSTER_FILE_EXISTS', category: 'usage' });
    expect(readFileSync(file(), 'utf8')).toBe('precious');
    expect(await run({ host: ['10.0.0.11'], force: true }).done).toBe(0);
    expect(written().hosts).toHaveLength(1);
  });

  test('what cannot be written is an error, not a crash', async () => {
    writeFileSync(join(directory, 'x'), '');
    await expect(run({ file: join(directory, 'x', 'cluster.yaml'), host: ['10.0.0.11'] }).done).rejects.toMatchObject({
      code: 'CLUSTER_FILE_UNWRITABLE',
    });
  });
});

describe('addresses for the cluster’s own traffic', () => {
  const dual = (n: number, login: string): Facts => {
    const base = healthy(`n${n}`, `192.168.7.${n}`);
    return {
      ...base,
      interfaces: [...base.interfaces, { name: 'eth1', mac: '', mtu: 1500, up: true, addresses: [{ address: login, prefix: 24 }] }],
    };
  };
  const publicHosts = hosts({
    '203.0.113.1': [{ kind: 'facts', facts: dual(1, '203.0.113.1') }],
    '203.0.113.2': [{ kind: 'facts', facts: dual(2, '203.0.113.2') }],
  });

  test('are proposed where all hosts share a private network behind public addresses', async () => {
    await run({ 'Hosts:': ['203.0.113.[1-2]'] }, { probe: publicHosts });
    expect(written().hosts.map(({ privateAddress, interface: device }) => [privateAddress, device])).toEqual([
      ['192.168.7.1', 'eth0'],
      ['192.168.7.2', 'eth0'],
    ]);
  });

  test.each([
    ['is public', ['203.0.113.1', '203.0.113.2'], '192.168.7.0/24', ['192.168.7.1', '192.168.7.2']],
    ['is the same on all', ['10.0.2.15', '10.0.2.15'], '192.168.7.0/24', ['192.168.7.1', '192.168.7.2']],
    ['is a good one', ['10.0.0.1', '10.0.0.2'], 'where the default route goes', [undefined, undefined]],
  ])('of hosts given by name, whose address of the default route %s', async (_, usual, row, addresses) => {
    const named = (n: number): ProbeResult => {
      const base = healthy(`n${n}`, usual[n - 1]!);
      const inner = { name: 'eth1', mac: '', mtu: 1500, up: true, addresses: [{ address: `192.168.7.${n}`, prefix: 24 }] };
      return { kind: 'facts', facts: { ...base, interfaces: [...base.interfaces, inner] } };
    };
    const { questions } = await run({ 'Hosts:': ['n1 n2'] }, { probe: hosts({ n1: [named(1)], n2: [named(2)] }) });
    expect(rows(questions)).toContain(`Node network     ${row}`);
    expect(written().hosts.map(({ privateAddress }) => privateAddress)).toEqual(addresses);
  });

  test('are not given up in silence for a host that is down', async () => {
    const probe = hosts({
      '203.0.113.1': [{ kind: 'facts', facts: dual(1, '203.0.113.1') }],
      '203.0.113.2': [unreachable('203.0.113.2')],
    });
    const { io } = await run(
      { 'Hosts:': ['203.0.113.[1-2]', '203.0.113.1'], '203.0.113.2: what now?': ['keep'], 'This cannot be a cluster yet': ['hosts'] },
      { probe },
    );
    expect(io.err()).toContain('203.0.113.2 was not checked, so its address in 192.168.7.0/24 is not known');
    expect(written().hosts.map(({ privateAddress }) => privateAddress)).toEqual(['192.168.7.1']);
  });

  test('stay the login addresses when the person says so', async () => {
    const answers = { 'Hosts:': ['203.0.113.[1-2]'], [SUMMARY]: ['nodeNetwork'], 'Where shall': [''] };
    const { questions } = await run(answers, { probe: publicHosts });
    expect(questions.offered.get("Where shall the cluster's own traffic go?")!.map(({ name }) => name)).toEqual([
      'Where SSH goes',
      '192.168.7.0/24 (eth0)',
      '203.0.113.0/24 (eth1)',
    ]);
    expect(written().hosts.map(({ privateAddress }) => privateAddress)).toEqual([undefined, undefined]);
  });

  test('are the hosts’ own when SSH goes through forwarded ports', async () => {
    const probe = hosts({ '127.0.0.1:2201': [found('10.0.0.11')], '127.0.0.1:2202': [found('10.0.0.12')] });
    await run({ 'Hosts:': ['127.0.0.1:2201 127.0.0.1:2202'] }, { probe });
    expect(written().hosts.map(({ name, privateAddress }) => [name, privateAddress])).toEqual([
      ['node-11', '10.0.0.11'],
      ['node-12', '10.0.0.12'],
    ]);
  });

  test('are then those of the default route, where there are several', async () => {
    const behind = (n: number): ProbeResult => {
      const base = facts(`10.0.0.${n}`);
      return {
        kind: 'facts',
        facts: {
          ...base,
          interfaces: [
            { name: 'br0', mac: '', mtu: 1500, up: true, addresses: [{ address: `10.8.0.${n}`, prefix: 24 }] },
            ...base.interfaces,
          ],
        },
      };
    };
    await run(
      { 'Hosts:': ['198.51.100.1:2201 198.51.100.1:2202'] },
      { probe: hosts({ '198.51.100.1:2201': [behind(11)], '198.51.100.1:2202': [behind(12)] }) },
    );
    expect(written().hosts.map(({ privateAddress, interface: device }) => [privateAddress, device])).toEqual([
      ['10.0.0.11', 'eth0'],
      ['10.0.0.12', 'eth0'],
    ]);
  });
});

describe('what the hosts report', () => {
  test('two hosts with one hostname stay without names', async () => {
    const same = (host: string): ProbeResult => ({ kind: 'facts', facts: { ...facts(host), hostname: 'debian' } });
    await run({ 'Hosts:': ['10.0.0.[11-12]'] }, { probe: hosts({ '10.0.0.11': [same('10.0.0.11')], '10.0.0.12': [same('10.0.0.12')] }) });
    expect(written().hosts.map(({ named }) => named)).toEqual([false, false]);
  });

  test.each(['kubernetes', 'operator', 'a.cluster.local'])('a host that calls itself %s stays without a name', async (hostname) => {
    const probe = hosts({ '10.0.0.11': [{ kind: 'facts', facts: { ...facts('10.0.0.11'), hostname } }] });
    await run({ 'Hosts:': ['10.0.0.[11-12]'] }, { probe });
    expect(written().hosts.map(({ named }) => named)).toEqual([false, true]);
  });

  test('problems are shown with what to do, and say that they come first', async () => {
    const io = fakeIo({ interactive: false });
    const small = { ...facts('10.0.0.11'), os: { id: 'plan9', versionId: '4', prettyName: 'Plan 9', like: [] } };
    await runInit(options({ yes: true, host: ['10.0.0.11'] }), io, { probe: hosts({ '10.0.0.11': [{ kind: 'facts', facts: small }] }) });
    expect(io.err()).toContain('error node-11: Plan 9 is not supported: nothing is known about this system\n    next: Use one of:');
    expect(io.err()).toContain('Fix the errors above on the hosts before installing.');
    expect(written().hosts).toHaveLength(1);
  });

  test('a network of theirs that the cluster would take is avoided', async () => {
    const routed = {
      ...facts('10.0.0.11'),
      routes: [...facts('10.0.0.11').routes, { destination: '10.244.0.0/16', via: '10.0.0.1', device: 'eth0', source: undefined }],
    };
    const io = fakeIo({ interactive: false });
    await runInit(options({ yes: true, host: ['10.0.0.11'] }), io, {
      probe: hosts({ '10.0.0.11': [{ kind: 'facts', facts: routed }] }),
      judge: () => [],
    });
    expect(written().network.podCidr).toBe('10.42.0.0/16');
  });
});
