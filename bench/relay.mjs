// npm run bench:relay: an archive for one host and for eight over a link of 10 Mbit/s, while the hosts have 1 Gbit/s between them; once as every host is
// sent everything, once as they give it to each other. The link is this machine's loopback, of which tc limits what goes to the SSH server.
import { execFileSync, spawnSync } from 'node:child_process';
import { createHash, randomBytes } from 'node:crypto';
import { mkdtempSync, mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { setMaxListeners } from 'node:events';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { build, installDependencies, requireNode } from '../test/setup.mjs';

const link = { mbitPerSecond: 10, betweenHosts: 1000 };
const MEGABYTES = 12;
requireNode();
await installDependencies();
if (!process.env.SLIPWAY_BENCH_BUILT) await build();
// A loopback of its own: nobody else on this machine has to do with the link.
if (!process.env.SLIPWAY_BENCH_ALONE) {
  const own = ['-n', 'sh', '-c', 'ip link set lo up && exec "$@"', 'sh', process.execPath, import.meta.filename];
  const env = { ...process.env, SLIPWAY_BENCH_BUILT: 'yes', SLIPWAY_BENCH_ALONE: 'yes' };
  process.exit(spawnSync('unshare', own, { stdio: 'inherit', env }).status ?? 1);
}

const load = (path) => import(`../dist/src/${path}`);
const [{ stampScript }, { runPipeline }, { emptyState }, { createFleet }, { openState }] = await Promise.all(
  ['engine/lock.js', 'engine/pipeline.js', 'engine/state.js', 'remote/fleet.js', 'pki/state.js'].map(load),
);
const { startHosts } = await import('./engine/hosts.mjs');
const { keep } = await import('./report.mjs');
const { machine, rounded, today } = await import('./results.mjs');
const described = { date: today(), machine: machine(), versions: { node: process.versions.node } };

const work = mkdtempSync(join(tmpdir(), 'slipway-bench-'));
const tc = (...words) => execFileSync('tc', words, { stdio: ['ignore', 'ignore', 'inherit'] });

/** What no compression makes smaller, as an artifact of one file. */
function makeArchive() {
  const [files, path] = [join(work, 'files'), join(work, 'archive.tar.gz')];
  mkdirSync(files);
  writeFileSync(join(files, 'program'), randomBytes(MEGABYTES * 1e6));
  execFileSync('tar', ['-czf', path, '-C', files, 'program']);
  const sha256 = createHash('sha256').update(readFileSync(path)).digest('hex');
  return { name: 'program', version: '1', digest: 'd'.repeat(64), size: statSync(path).size, sha256, compression: 'gzip', path };
}

function limitLink(port) {
  tc('qdisc', 'add', 'dev', 'lo', 'root', 'handle', '1:', 'htb', 'default', '20');
  tc('class', 'add', 'dev', 'lo', 'parent', '1:', 'classid', '1:10', 'htb', 'rate', `${link.mbitPerSecond}mbit`);
  tc('class', 'add', 'dev', 'lo', 'parent', '1:', 'classid', '1:20', 'htb', 'rate', `${link.betweenHosts}mbit`);
  tc(
    'filter',
    'add',
    'dev',
    'lo',
    'parent',
    '1:',
    'protocol',
    'ip',
    'u32',
    'match',
    'ip',
    'dport',
    String(port),
    '0xffff',
    'flowid',
    '1:10',
  );
}

const certificate = (address) => ({
  ...{ name: 'giver', authority: 'kubelet-server', commonName: 'giver', organizations: [], usages: ['server'], dnsNames: [] },
  ...{ ipAddresses: [address], certificatePath: '', keyPath: '', owner: '' },
});

/** Seconds until every one of these hosts has the archive. */
async function deliver(hosts, addresses, { archive, state, giving }) {
  const stop = new AbortController();
  setMaxListeners(0, stop.signal);
  const { port, identityFile, knownHosts } = hosts;
  const fleet = createFleet(
    addresses.map((address) => ({
      ...{ name: address, address, port, user: 'root', identityFiles: [identityFile], agent: false, agentSocket: 'none', become: 'none' },
      ...{ hostKeys: 'strict', knownHosts: [knownHosts], jump: [], connectTimeoutMs: 30_000 },
    })),
    { signal: stop.signal },
  );
  const sharing = {
    caPem: await state.caCertificate('kubelet-server'),
    identity: async (address) => ({ address, from: [], ...(await state.lend(certificate(address))) }),
  };
  const start = performance.now();
  const finish = await runPipeline({
    playbook: {
      ...{ verb: 'bench', checks: [], verification: async () => {} },
      phases: [
        {
          ...{ id: 'deliver', title: 'Deliver', summary: 'One archive.' },
          plan: () =>
            addresses.map((host) => ({
              ...{ id: `${host}/deliver/program`, host, summary: 'deliver it', lane: 'delivery' },
              action: { kind: 'artefact', name: 'program', version: '1' },
            })),
        },
      ],
    },
    gather: async () => {
      const stamps = addresses.map(async (host) => [host, (await (await fleet.runner(host)).run(stampScript)).stdout.trim()]);
      return {
        context: {},
        states: Object.fromEntries(addresses.map((host) => [host, emptyState])),
        stamps: Object.fromEntries(await Promise.all(stamps)),
      };
    },
    confirm: async () => true,
    runner: fleet.runner,
    operator: () => ({ materials: { archive: async () => archive, ...(giving ? { sharing: async () => sharing } : {}) }, local: {} }),
    lock: { run: `bench-${process.pid}`, operator: 'bench', verb: 'bench', since: new Date().toISOString() },
    emit: () => {},
    stop: stop.signal,
  });
  const seconds = (performance.now() - start) / 1000;
  if (finish.done !== addresses.length) throw new Error(`${finish.done} of ${addresses.length} hosts have it`);
  await fleet.closeAll();
  return rounded(seconds);
}

let hosts;
try {
  const archive = makeArchive();
  const state = await openState(join(work, 'state'), { cluster: 'bench' });
  await state.createCa('kubelet-server');
  hosts = await startHosts(8, work);
  limitLink(hosts.port);
  const rows = [];
  for (const [title, count, giving] of [
    ['one host', 1, false],
    ['eight hosts, without relay', 8, false],
    ['eight hosts, with relay', 8, true],
  ]) {
    const seconds = await deliver(hosts, hosts.addresses.slice(0, count), { archive, state, giving });
    await hosts.clean();
    rows.push({ title, hosts: count, seconds });
    console.log(`${title}: ${seconds.toFixed(1)} s`);
  }
  await state.close();
  keep('relay', { ...described, link, megabytes: MEGABYTES, rows });
} finally {
  execFileSync('sh', ['-c', 'tc qdisc del dev lo root 2>/dev/null || :']);
  await hosts?.stop();
  rmSync(work, { recursive: true, force: true });
}
