// npm run bench:scale [-- 10,100,300 [RUN,...]]: what so many hosts cost this machine. They are one SSH server that says what real hosts once said; everything else is
// the program as users run it. Binaries are a few bytes each: how fast they travel is the matter of bench:link.
import { spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { build, installDependencies, requireNode, root } from '../test/setup.mjs';

const sizes = (process.argv[2] ?? '10,100,300').split(',').map(Number);
const only = process.argv[3]?.split(',');
requireNode();
await installDependencies();
/** As the tests run it: on what is built, and without keeping a figure. */
const isTrial = process.env.SLIPWAY_BENCH_TRIAL !== undefined;
if (!isTrial && !process.env.SLIPWAY_BENCH_BUILT) await build();

const PLANES = 3;
const load = (path) => import(`../dist/src/${path}`);
const [
  { artifactsFor, newestPatches },
  { parseCluster },
  { gather, clusterId },
  { openState, stateDirectory },
  { storeFor },
  { loadTemplates },
] = await Promise.all(
  [
    'artifacts/catalog.js',
    'config/parse.js',
    'phases/context/gather.js',
    'pki/state.js',
    'verbs/open/store.js',
    'verbs/open/templates.js',
  ].map(load),
);
const [{ createStore }, { declarations }, { DOCUMENTS }, { operator }, { formatInventory }, { specDigest, specFields }, { authorities }] =
  await Promise.all(
    [
      ...['artifacts/store.js', 'components/declare.js', 'phases/issue-certificates.js', 'phases/context/operator.js'],
      ...['pki/inventory.js', 'pki/status.js', 'pki/types.js'],
    ].map(load),
  );
const { providers } = await load('providers/index.js');
const { measured } = await import('./measure.mjs');
const { keep, kept } = await import('./report.mjs');
const { machine, rounded, today } = await import('./results.mjs');
const described = { date: today(), machine: machine(), versions: { node: process.versions.node } };
const { clusterFile, gathered, hostAt } = await import('./scale/answers.mjs');
const { startServer } = await import('./scale/server.mjs');
const { installedStates } = await helperOfTheTests();
const [INSTALLED, NEWEST] = newestPatches().slice(-2);

/** It is TypeScript, and not part of the product. */
async function helperOfTheTests() {
  const { build: bundle } = await import('esbuild');
  const outfile = join(root, 'dist/installed-states.js');
  // A second copy of the product would have components of its own, which are compared by identity.
  const compiled = ({ path }) => ({ path: path.replace('../../', './').replace(/\.ts$/, '.js'), external: true });
  await bundle({
    entryPoints: [join(root, 'test/helpers/installed-states.ts')],
    outfile,
    bundle: true,
    format: 'esm',
    platform: 'node',
    packages: 'external',
    plugins: [{ name: 'compiled product', setup: (build) => build.onResolve({ filter: /^\.\.\/\.\.\// }, compiled) }],
  });
  return import(outfile);
}

/** Binaries of a few bytes, locked and in a cache of their own. */
async function fetchTokens(directory, env) {
  const source = {
    identify: async () => ({ source: 'bench', recipe: 'bench' }),
    fetch: async (wanted, { directory: place, deliver }) => {
      for (const { artifact } of wanted) {
        const files = Object.fromEntries(artifact.files.map((name) => [name, join(place, `${artifact.name}-${name}`)]));
        for (const [name, path] of Object.entries(files)) writeFileSync(path, `#!/bin/sh\necho ${name}\n`);
        await deliver({ artifact, source: 'bench', files });
      }
    },
  };
  const store = createStore({ cacheDirectory: join(env.XDG_CACHE_HOME, 'slipway'), source, lockPath: join(directory, 'cluster.lock') });
  for (const kubernetesVersion of [INSTALLED, NEWEST]) await store.resolve(artifactsFor({ kubernetesVersion, arch: 'amd64' }));
}

/** What is kept of certificates: never their bytes, so that none has to be issued. */
function recordsFor(context) {
  const digest = () => randomBytes(32).toString('hex');
  const record = (spec) => ({
    ...{ spec: specDigest(spec, 1), issuedFor: specFields(spec, 1), generation: 1, certificateSha256: digest(), keySha256: digest() },
    notAfter: context.now + 365 * 24 * 3600 * 1000,
  });
  return Object.fromEntries(
    context.cluster.hosts.flatMap((host) =>
      declarations(context, host).flatMap(({ declaration }) =>
        (declaration.certificates ?? []).map((spec) => [`${host.name}/${spec.name}`, record(spec)]),
      ),
    ),
  );
}

async function world(size) {
  const directory = mkdtempSync(join(tmpdir(), 'slipway-scale-'));
  const file = (name) => join(directory, name);
  for (const name of ['id', 'host']) spawnSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-C', 'bench', '-f', file(name)]);
  const env = {
    ...process.env,
    HOME: directory,
    XDG_CACHE_HOME: file('cache'),
    XDG_STATE_HOME: file('state'),
    SLIPWAY_ARTIFACTS_SOURCE: 'go',
  };
  mkdirSync(env.XDG_CACHE_HOME, { mode: 0o700 });
  const hosts = Array.from({ length: size }, (_, i) => hostAt(i, PLANES));
  const now = { hosts, states: undefined, version: INSTALLED };
  const server = await startServer(readFileSync(file('host')), now);
  const hostKey = readFileSync(file('host.pub'), 'utf8').trim();
  writeFileSync(file('known_hosts'), hosts.map(({ login }) => `[${login}]:${server.port} ${hostKey}\n`).join(''));
  const text = clusterFile(hosts, { version: INSTALLED, port: server.port, identityFile: file('id'), knownHosts: file('known_hosts') });
  await fetchTokens(directory, env);

  const logs = join(env.XDG_STATE_HOME, 'slipway/logs');
  const lastLog = () =>
    readFileSync(join(logs, readdirSync(logs)[0]), 'utf8')
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line));
  let installed;
  return {
    now,
    /** Hosts, cluster file and state directory are as they were installed, whatever a run has made of them since. */
    begin({ spec = '', reached = INSTALLED }) {
      now.reached = reached;
      writeFileSync(file('cluster.yaml'), `${text}  ${spec}\n`);
      if (installed === undefined) return;
      now.states = structuredClone(installed.states);
      rmSync(installed.directory, { recursive: true, force: true });
      cpSync(file('installed'), installed.directory, { recursive: true });
    },
    async run(name, ...args) {
      const profile = process.env.SLIPWAY_BENCH_PROFILE
        ? ['--cpu-prof', `--cpu-prof-dir=${process.env.SLIPWAY_BENCH_PROFILE}/${name}-${size}`]
        : [];
      const command = [process.execPath, ...profile, join(root, 'bin/slipway.js'), ...args];
      // Names do not tell the order of logs from the same second.
      rmSync(logs, { recursive: true, force: true });
      const result = await measured(command, { name: `scale-${name}`, cwd: directory, env });
      await result.end();
      const finished = lastLog().findLast(({ code }) => code === 'run.finished');
      const roundTrips = Object.values(finished?.stats ?? {}).reduce((sum, { roundTrips: own }) => sum + own, 0);
      if (result.code !== 0) console.log(result.output.slice(-(process.env.SLIPWAY_BENCH_WORDS ?? 3000)));
      return { ...result, roundTrips };
    },
    /** From now on the hosts are as the plan leaves them. `issued`: an installation has made what the state directory keeps. */
    async install({ issued }) {
      const { cluster } = parseCluster(text, 'cluster.yaml');
      const directoryOfState = stateDirectory(file('cluster.yaml'), cluster.name);
      const state = await openState(directoryOfState, { cluster: cluster.name });
      const store = storeFor(cluster, { clusterFile: file('cluster.yaml'), env });
      const byName = new Map(hosts.map((host) => [host.name, host]));
      const { context } = await gather({
        ...{ cluster, providers, store, state, render: loadTemplates(), now: Date.now(), emit: () => {} },
        runner: async ({ name }) => ({ run: async () => ({ code: 0, stderr: '', stdout: gathered(byName.get(name), now) }) }),
      });
      if (!issued) await operator({ context, store, state }).local['make-shared']({ authorities, documents: DOCUMENTS });
      const inventory = issued ? state.inventory() : { ...state.inventory(), certificates: recordsFor(context) };
      const states = installedStates({ ...context, inventory, clusterId: await clusterId(state) });
      await state.close();
      if (!issued) writeFileSync(join(directoryOfState, 'inventory.json'), formatInventory(cluster.name, inventory), { mode: 0o600 });
      cpSync(directoryOfState, file('installed'), { recursive: true });
      installed = { states, directory: directoryOfState };
    },
    end() {
      server.stop();
      rmSync(directory, { recursive: true, force: true });
    },
  };
}

const last = (names) => names.slice(-1);
const aTenth = (names) => names.slice(-Math.ceil(names.length / 10));
const all = (names) => names;
const forget = (states, host) => delete states[host];
const joining = { args: (hosts) => ['join', ...hosts, '--yes'], change: forget };
const leaving = { args: (hosts) => ['remove', ...hosts, '--yes'] };

/**
 * What is run, in this order. `whom` picks the hosts that it is about, `change` is what becomes of each before, `spec` is a line more in the cluster file, and
 * `reached` the version that nodes have afterwards. `saved` takes the file that `plan` has left.
 */
const runs = {
  install: { title: 'install', args: () => ['apply', '--yes'] },
  plan: { title: 'plan an install', args: () => ['plan', '--out', 'plan.json', '-o', 'yaml'], whom: all, change: forget },
  saved: { title: 'apply that saved plan', args: () => ['apply', 'plan.json', '--yes'], whom: all, change: forget },
  again: { title: 'apply, no changes', args: () => ['apply', '--yes'] },
  verify: { title: 'verify', args: () => ['verify'] },
  status: { title: 'status', args: () => ['status'] },
  network: { title: 'verify --network', args: () => ['verify', '--network'] },
  doctor: { title: 'doctor', args: () => ['doctor'] },
  repair: {
    title: 'repair one host',
    args: ([host]) => ['repair', '--limit', host, '--yes'],
    change: (states, host) => delete states[host].files['/etc/slipway/forwarding/ports'],
  },
  join: { title: 'join one host', ...joining },
  remove: { title: 'remove one host', ...leaving },
  grow: { title: 'join 10% of hosts', ...joining, whom: aTenth },
  shrink: { title: 'remove 10% of hosts', ...leaving, whom: aTenth },
  rollout: { title: 'change a kubelet flag', args: () => ['apply', '--yes'], spec: 'components: { kubelet: { args: { v: 2 } } }' },
  upgrade: { title: 'upgrade', args: () => ['upgrade', '--to', NEWEST, '--skip-check', 'members', '--yes'], reached: NEWEST },
  renew: { title: 'certs renew', args: () => ['certs', 'renew', '--yes'] },
  rotate: { title: 'certs rotate-ca', args: () => ['certs', 'rotate-ca', '--yes'] },
  reset: { title: 'reset', args: () => ['reset', '--confirm', 'scale', '--skip-backup'] },
};

const rows = [];
console.log('hosts  run       processor   per host     memory   round trips      wall');
for (const size of sizes) {
  const cluster = await world(size);
  try {
    if (only && !only.includes('install')) {
      await cluster.install({ issued: false });
      // The simulated API has no add-ons until a run has applied them.
      cluster.begin({});
      await cluster.run('add-ons', 'apply', '--yes');
    }
    for (const [name, { title, args, change, whom = last, ...rest }] of Object.entries(runs)) {
      if (only && !only.includes(name)) continue;
      const hosts = whom(cluster.now.hosts.map((host) => host.name));
      cluster.begin(rest);
      for (const host of hosts) change?.(cluster.now.states, host);
      const { code, cpuSeconds, memory, seconds, roundTrips } = await cluster.run(name, ...args(hosts));
      const row = {
        hosts: size,
        run: title,
        code,
        cpuSeconds: rounded(cpuSeconds),
        memoryMB: Math.round(memory / 1e6),
        roundTrips,
        seconds: rounded(seconds),
      };
      if (code === 0) rows.push(row);
      else process.exitCode = 1;
      const cells = [
        `${cpuSeconds.toFixed(2)} s`.padStart(10),
        `${((1000 * cpuSeconds) / size).toFixed(1)} ms`.padStart(10),
        `${row.memoryMB} MB`.padStart(10),
        String(roundTrips).padStart(13),
        `${seconds.toFixed(1)} s`.padStart(9),
      ];
      console.log(`${String(size).padStart(5)}  ${name.padEnd(8)} ${cells.join(' ')}${code === 0 ? '' : `  exit code ${code}`}`);
      if (name === 'install') await cluster.install({ issued: true });
    }
  } finally {
    cluster.end();
  }
}
// Each run can be measured on its own: a thousand hosts take a while.
const before = kept('scale')?.rows.filter((row) => !rows.some(({ hosts, run }) => hosts === row.hosts && run === row.run)) ?? [];
const place = ({ run }) => Object.values(runs).findIndex(({ title }) => title === run);
if (!isTrial) keep('scale', { ...described, rows: [...before, ...rows].sort((a, b) => a.hosts - b.hosts || place(a) - place(b)) });
