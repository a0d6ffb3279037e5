// npm run bench:upgrade [-- MINORS]: what clients notice while a cluster goes up to the newest Kubernetes from two minors below, and how long each takes: by hand
// (bench/upgrade.sh) and by `slipway upgrade`, from the same snapshot of three control planes and two workers. The clients are those of bench:change. Run it on an
// idle machine.
import { createHash } from 'node:crypto';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../test/setup.mjs';
import { binariesDirectory } from './binaries.mjs';
import { clientsOn, KUBECTL, tellSeen } from './clients.mjs';
import { benchLab } from './lab.mjs';

const name = 'bench-upgrade';
const lab = await benchLab(name, ['--hosts', '5', '--control-planes', '3']);
const { kubernetesVersions } = await import('../dist/src/artifacts/catalog.js');
const { ladder } = await import('../dist/src/checks/guards/versions.js');
const { retry } = await import('zx');
const { keep } = await import('./report.mjs');
const { machine, rounded, today } = await import('./results.mjs');
const { slipway, quiet, directory, clusterFile } = lab;
const clients = clientsOn(lab, 'w-1');
const [from, ...rungs] = ladder(kubernetesVersions[0], kubernetesVersions.at(-1)).slice(-1 - Number(process.argv[2] ?? 2));
const described = { date: today(), machine: machine(), versions: { from, node: process.versions.node } };

/** The cluster as it was right after its installation, with its workload. */
async function installed() {
  await quiet`${slipway} lab down --name ${name}`;
  rmSync(directory, { recursive: true, force: true });
  await quiet`${slipway} lab up --from ${name} --name ${name} --directory ${directory}`;
  await clients.exec('cp-1', `until ${KUBECTL} get --raw /readyz >/dev/null 2>&1; do sleep 0.2; done`);
  await retry(4, () => quiet`${slipway} verify -f ${clusterFile}`);
  await clients.kubectl('rollout status deployment/web --timeout=120s');
}

const items = async (what) => JSON.parse(await clients.kubectl(`get ${what} -o json`)).items;

/** By pod: how often containers have ended and were started again where they were. An upgrade may move pods, and has no reason to do that. */
async function restarts() {
  const count = ({ containerStatuses = [] }) => containerStatuses.reduce((sum, { restartCount }) => sum + restartCount, 0);
  return new Map((await items('pods -A')).map(({ metadata, status }) => [metadata.uid, count(status)]));
}

/** A digest of what no upgrade may change. */
async function objects() {
  const all = await items('namespaces,nodes,deployments,replicasets,services,poddisruptionbudgets,serviceaccounts,secrets');
  const lasting = all
    .filter(({ metadata }) => !metadata.name.startsWith('slipway-verify'))
    .map(({ metadata: { uid, labels }, spec, data }) => ({ uid, labels, spec, data }));
  return createHash('sha256').update(JSON.stringify(lasting)).digest('hex');
}

async function byHand(binaries) {
  const hosts = [...readFileSync(clusterFile, 'utf8').matchAll(/name: (\S+), +address: ([\d.]+)/g)].map(
    ([, host, address]) => `${host}=${address}`,
  );
  const files = ['--key', join(directory, 'id_ed25519'), '--known-hosts', join(directory, 'known_hosts')];
  await quiet`${join(root, 'bench/upgrade.sh')} --binaries ${binaries} ${files} ${hosts}`;
}

await quiet`${slipway} lab snapshots --remove ${name}`.nothrow();
try {
  const binaries = {};
  for (const to of rungs) binaries[to] = await binariesDirectory(lab, to);
  await lab.fresh();
  writeFileSync(clusterFile, readFileSync(clusterFile, 'utf8').replace(/^spec:\n/m, `$&  kubernetes: { version: ${from} }\n`));
  await quiet`${slipway} apply --yes -f ${clusterFile}`;
  await clients.install();
  await clients.kubectl('create secret generic kept --from-literal=word=harbour');
  await quiet`${slipway} lab snapshot ${name} --as ${name}`;

  const rows = [];
  for (const [what, upgrade] of [
    ['slipway upgrade', (to) => quiet`${slipway} upgrade --to ${to} --yes -f ${clusterFile}`],
    ['script', (to) => byHand(binaries[to])],
  ]) {
    await installed();
    for (const to of rungs) {
      const end = await clients.start();
      const before = { restarts: await restarts(), objects: await objects() };
      const start = performance.now();
      await upgrade(to);
      const seconds = rounded((performance.now() - start) / 1000, 1);
      const row = {
        ...tellSeen(`${what} to ${to}`, { seconds, saw: await end() }),
        restarts: [...(await restarts())].reduce((sum, [pod, count]) => sum + count - (before.restarts.get(pod) ?? 0), 0),
        same: (await objects()) === before.objects,
      };
      console.log(`  ${row.restarts} containers were restarted in their place; objects are ${row.same ? 'as before' : 'OTHERS'}`);
      rows.push(row);
    }
  }
  keep('upgrade', { ...described, rows });
} finally {
  await lab.end();
}
