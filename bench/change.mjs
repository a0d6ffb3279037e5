// npm run bench:change: what clients of a running cluster notice while it changes. Three control planes and two workers; on a worker ten rounds a second with
// a new connection for each request, the same over a kept one, and to a workload behind a Service; one change after the other. Prints the requests that
// failed and the longest time without an answer, with the seconds that the change took. The aim: none, and less than 2 s. Run it on an idle machine.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { clientsOn, tellSeen } from './clients.mjs';
import { benchLab } from './lab.mjs';

const name = 'bench-change';
const lab = await benchLab(name, ['--hosts', '5', '--control-planes', '3']);
const { DEFAULT_KUBERNETES_VERSION } = await import('../dist/src/config/schema.js');
const { keep } = await import('./report.mjs');
const { machine, rounded, today } = await import('./results.mjs');
const { slipway, quiet } = lab;
const clients = clientsOn(lab, 'w-1');
const described = { date: today(), machine: machine(), versions: { kubernetes: DEFAULT_KUBERNETES_VERSION, node: process.versions.node } };

/** Each a change of `spec.components`, or something done to the operator's files. */
const changes = [
  ['API server flag', { 'kube-apiserver': { 'event-ttl': '2h' } }],
  ['etcd flag', { etcd: { 'snapshot-count': '20000' } }],
  ['both flags', { 'kube-apiserver': { 'event-ttl': '3h' }, etcd: { 'snapshot-count': '30000' } }],
  ['kubelet flag', { kubelet: { 'node-status-max-images': '60' } }],
  ['all certificates', renewAll],
];

/** The state directory says of every certificate that it ends soon: the next apply issues all of them again. */
function renewAll() {
  const file = join(lab.directory, `${name}.state/inventory.json`);
  const inventory = JSON.parse(readFileSync(file, 'utf8'));
  for (const certificate of Object.values(inventory.certificates)) certificate.notAfter = Date.now() + 24 * 3_600_000;
  writeFileSync(file, `${JSON.stringify(inventory, null, 2)}\n`);
}

function setComponents(components) {
  const text = readFileSync(lab.clusterFile, 'utf8').replace(/^ {2}components: .*\n/m, '');
  const args = Object.fromEntries(Object.entries(components).map(([component, flags]) => [component, { args: flags }]));
  writeFileSync(lab.clusterFile, text.replace(/^spec:\n/m, `$&  components: ${JSON.stringify(args)}\n`));
}

try {
  await lab.fresh();
  await quiet`${slipway} apply --yes -f ${lab.clusterFile}`;
  await clients.install();

  const rows = [];
  const so = {};
  for (const [what, change] of changes) {
    if (typeof change === 'function') change();
    else setComponents(Object.assign(so, change));
    const end = await clients.start();
    const start = performance.now();
    const { exitCode, stderr } = await quiet`${slipway} apply --yes -f ${lab.clusterFile}`.nothrow();
    const seconds = rounded((performance.now() - start) / 1000, 1);
    const saw = await end();
    if (exitCode !== 0) throw new Error(`${what}: apply ended with ${exitCode}\n${stderr}`);
    rows.push(tellSeen(what, { seconds, saw }));
  }
  keep('change', { ...described, rows });
} finally {
  await lab.end();
}
