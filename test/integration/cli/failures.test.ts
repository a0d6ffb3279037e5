import { mkdir, mkdtemp, readFile, writeFile } from 'node:fs/promises';
import { userInfo } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { packageRoot } from '../../../src/base/package-root.ts';
import { mapTexts } from '../../../src/base/redact.ts';
import { main } from '../../../src/cli/main.ts';
import { digestOf } from '../../../src/engine/plan.ts';
import { freePort, startSshd, type Sshd } from '../../helpers/sshd.ts';
import { fakeIo } from '../../unit/init/io.ts';

/** What goes wrong, and the command that meets it; what a person then reads is in failures.txt, and must be enough to mend it. */
interface Failure {
  run: string;
  /** The text of cluster.yaml. Default: one host, which answers. */
  cluster?: string;
  /** Other files, by name. */
  files?: Readonly<Record<string, string>>;
  env?: Readonly<Record<string, string>>;
}

const one =
  'spec:\n  hosts:\n    - { name: cp-1, address: 127.0.0.1, privateAddress: 10.0.0.1, roles: [control-plane, worker], ssh: { SSH } }\n';
const at = (address: string, ssh = ''): string => one.replace('127.0.0.1', address).replace('ssh: { SSH }', `ssh: { user: root${ssh} }`);
const adding = (lines: string): string => `${one}${lines}`;
const plan = (cluster: string): string =>
  JSON.stringify({ apiVersion: 'slipway.dev/v1', kind: 'Plan', cluster, digest: digestOf([]), limit: [], skipPhase: [], steps: [] });

const failures: Readonly<Record<string, Failure>> = {
  'no cluster file': { run: 'plan -f DIR/missing.yaml' },
  'a directory in its place': { run: 'plan -f DIR' },
  'an empty cluster file': { run: 'validate', cluster: '' },
  'a manifest in its place': { run: 'validate', cluster: 'apiVersion: apps/v1\nkind: Deployment\n' },
  'a tab in it': { run: 'validate', cluster: 'spec:\n\thosts: []\n' },
  'several mistakes in it': {
    run: 'validate',
    cluster:
      'spec:\n  kubernets: { version: 1.37.2 }\n  hosts:\n    - { address: 10.0.0.11, roles: [master] }\n    - { adress: 10.0.0.300 }\n  network: { podCidr: 10.244.0.0/33 }\n',
  },
  'two hosts at one address': { run: 'validate', cluster: `${at('10.0.0.1')}    - { address: 10.0.0.1 }\n` },
  'networks that overlap': { run: 'validate', cluster: adding('  network: { podCidr: 10.96.0.0/12 }\n') },
  'a version that is not known': { run: 'validate', cluster: adding('  kubernetes: { version: 1.19.0 }\n') },
  'a manifest that is not there': { run: 'validate', cluster: adding('  addons: { manifests: [apps/] }\n') },
  'a Corefile that is not there': { run: 'validate', cluster: adding('  addons: { coredns: { corefile: { file: Corefile } } }\n') },
  'a command that there is not': { run: 'aply' },
  'an option that there is not': { run: 'apply --force-yes' },
  'a form that there is not': { run: 'status -o xml' },
  'a check that there is not': { run: 'plan --skip-check prots' },
  'a phase that there is not': { run: 'plan --skip-phase coredns' },
  'a host that there is not': { run: 'plan --limit w-9' },
  'a field that there is not': { run: 'explain network.podcdr' },
  'two results for one output': { run: 'plan --events - -o json' },
  'a plan to be saved where nothing can be': { run: 'plan --out DIR/plans/today.json' },
  'a report that there is not': { run: 'verify --report verify.pdf' },
  'no saved plan': { run: 'apply DIR/plan.json' },
  'a saved plan that was edited': {
    run: 'apply DIR/plan.json',
    files: { 'plan.json': plan('kubernetes').replace('"steps":[]', '"steps":[{}]') },
  },
  'the plan of another cluster': { run: 'apply DIR/plan.json', files: { 'plan.json': plan('prod') } },
  'a lock file that somebody mangled': { run: 'artifacts list --arch amd64', files: { 'cluster.lock': 'version: 1\nartifacts: none\n' } },
  'a source that there is not': { run: 'artifacts list --arch amd64', env: { SLIPWAY_ARTIFACTS_SOURCE: 'internet' } },
  'no place for the log': { run: 'plan', env: { XDG_STATE_HOME: 'DIR/cluster.yaml' } },
  'a name that is not known': { run: 'plan', cluster: at('cp-1.invalid') },
  'nobody at the port': { run: 'plan', cluster: at('127.0.0.1', ', port: CLOSED') },
  'a host whose key is not known': { run: 'plan', cluster: at('127.0.0.1', ', port: STRANGER, knownHosts: KNOWN') },
  'a login that is refused': { run: 'plan', cluster: at('127.0.0.1', ', port: REFUSING, knownHosts: DIR/known, identityFile: IDENTITY') },
  'no private key': { run: 'plan', cluster: at('127.0.0.1', ', port: PORT, knownHosts: KNOWN, identityFile: id_ed25519') },
  'a public key in its place': { run: 'plan', cluster: at('127.0.0.1', ', port: PORT, knownHosts: KNOWN, identityFile: IDENTITY.pub') },
  'a kubeconfig before there is a cluster': { run: 'kubeconfig' },
  'no backup': { run: 'restore DIR/prod.backup' },
  'no bundle': { run: 'bundle verify DIR/prod.bundle' },
  'the wrong name': { run: 'reset --confirm prod' },
  'the only host': { run: 'remove cp-1' },
};

let sshd: Sshd;
let refusing: Sshd;
let stranger: Sshd;
let places: Readonly<Record<string, string>>;
beforeAll(async () => {
  [sshd, refusing, stranger] = await Promise.all([startSshd([], ['ed25519']), startSshd([], ['ed25519']), startSshd([], ['ed25519'])]);
  places = {
    ...{ REFUSING: String(refusing.port), STRANGER: String(stranger.port), CLOSED: String(await freePort()), PORT: String(sshd.port) },
    ...{ KNOWN: sshd.knownHosts, IDENTITY: sshd.identityFile },
    SSH: `user: ${userInfo().username}, port: ${sshd.port}, knownHosts: ${sshd.knownHosts}, identityFile: ${sshd.identityFile}, become: none`,
  };
});
afterAll(() => Promise.all([sshd, refusing, stranger].map((server) => server.stop())));

/** The failure as a person meets it: the exit code, and what stands on the terminal; what another run would have otherwise has a name. */
async function met({ run, cluster = one, files = {}, env = {} }: Failure): Promise<string> {
  const directory = await mkdtemp(join(sshd.directory, 'failure-'));
  const known = { ...places, DIR: directory };
  const filled = (text: string): string => Object.entries(known).reduce((all, [name, value]) => all.replaceAll(name, value), text);
  await writeFile(join(directory, 'known'), await readFile(refusing.knownHosts));
  for (const [name, text] of Object.entries({ 'cluster.yaml': cluster, ...files })) {
    await mkdir(dirname(join(directory, name)), { recursive: true });
    await writeFile(join(directory, name), filled(text));
  }
  const io = fakeIo({
    interactive: false,
    env: {
      HOME: directory,
      XDG_STATE_HOME: directory,
      XDG_CACHE_HOME: directory,
      PATH: process.env['PATH']!,
      ...(mapTexts(env, filled) as object),
    },
  });
  const words = filled(run).split(' ');
  const file = /^(aply|explain|bundle)|-f /.test(run) ? [] : ['-f', join(directory, 'cluster.yaml')];
  const exit = await main([...words, ...file], io);
  const said = Object.entries(known)
    .sort(([, a], [, b]) => b.length - a.length)
    .reduce((all, [name, value]) => all.replaceAll(value, name), io.err())
    .replaceAll(/SHA256:[\w+/]{43}/g, 'SHA256:...')
    .replaceAll(/^  log: .*\n/gm, '')
    .replaceAll(/^(?:== |warning: ).*\n/gm, '');
  return `$ slipway ${run}\n${said}(exit code ${exit})\n`;
}

const file = join(packageRoot(), 'test/fixtures/failures.txt');
const updating = process.env['UPDATE_FIXTURES'] === '1';
const seen: string[] = [];
afterAll(() => (updating ? writeFile(file, seen.join('\n')) : undefined));

test.each(Object.entries(failures))(
  '%s: what is told is enough to mend it (UPDATE_FIXTURES=1 writes failures.txt)',
  async (title, failure) => {
    const text = `# ${title}\n${await met(failure)}`;
    seen.push(text);
    // Nothing of Node's own, and nothing that we did not foresee.
    expect(text).not.toMatch(/\bE[A-Z]{4,}:|getaddrinfo|\[BUG\]|\n\s+at /);
    if (!updating) expect((await readFile(file, 'utf8')).split(/\n(?=# )/).map((one) => one.trimEnd())).toContain(text.trimEnd());
  },
);
