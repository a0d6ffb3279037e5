// npm run bench:plan [-- 30,100,300]: what a plan for so many hosts costs this machine, without any host. Each answers with what a real one once said of itself,
// under names and addresses of its own; gathering, preflight and the plan of an installation are the product's.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { build, installDependencies, requireNode } from '../test/setup.mjs';

const sizes = (process.argv[2] ?? '30,100,300').split(',').map(Number);
requireNode();
await installDependencies();
await build();

const load = (path) => import(`../dist/${path}`);
const [{ apply }, { parseCluster }, { gather }, { preflightContext }, { preflight }, { makePlan }, { loadTemplates }] = await Promise.all([
  load('playbooks/apply.js'),
  load('src/config/parse.js'),
  load('src/phases/context/gather.js'),
  load('src/checks/preflight/context.js'),
  load('src/checks/preflight/index.js'),
  load('src/engine/plan.js'),
  load('src/verbs/open/templates.js'),
]);
const { providers } = await load('src/providers/index.js');
(await load('src/base/tuning.js')).tuneV8();

const recorded = readFileSync(join(import.meta.dirname, '../test/fixtures/facts/bookworm.txt'), 'utf8');
const [, address] = /inet ([\d.]+)\/\d+ .* host0/.exec(recorded);
const machine = /machine-id:(\w+)/.exec(recorded)[1];

const hostAt = (i) => ({ name: `h-${i + 1}`, address: `10.86.${i >> 7}.${(i & 127) + 1}` });

/** What gather wants of a connection. */
function answering(i) {
  const host = hostAt(i);
  const facts = recorded
    .replaceAll(address, host.address)
    .replace('hostname:cp-1', `hostname:${host.name}`)
    .replace(machine, String(i).padStart(32, '0'))
    .replace(/^(@facts clock) .*/m, `$1 ${Date.now()}`);
  const stdout = `${facts}=====state=====\n@list\n@end\n=====stamp=====\n1 0\n`;
  return { run: async () => ({ code: 0, stdout, stderr: '' }) };
}

async function planFor(size) {
  const hosts = Array.from({ length: size }, (_, i) => {
    const { name, address: at } = hostAt(i);
    return `    - { name: ${name}, address: ${at}${i < 3 ? ', roles: [control-plane]' : ''} }`;
  });
  const text = `apiVersion: slipway.dev/v1\nkind: Cluster\nspec:\n  network: { podCidr: 10.128.0.0/14 }\n  hosts:\n${hosts.join('\n')}\n`;
  const answers = new Map(hosts.map((_, i) => [hostAt(i).name, answering(i)]));
  const { cluster } = parseCluster(text, 'cluster.yaml');
  const render = loadTemplates();
  const before = process.cpuUsage();
  const { context, states } = await gather({
    cluster,
    providers,
    runner: async ({ name }) => answers.get(name),
    store: { known: async () => [] },
    state: { inventory: () => ({ authorities: {}, certificates: {}, secrets: {} }) },
    render,
    now: Date.now(),
    emit: () => {},
  });
  const gathered = process.cpuUsage(before);
  preflight(preflightContext(context));
  const { steps } = makePlan(apply, context, states);
  const all = process.cpuUsage(before);
  const seconds = ({ user, system }) => (user + system) / 1e6;
  return { hosts: size, steps: steps.length, gather: seconds(gathered), plan: seconds(all) - seconds(gathered), all: seconds(all) };
}

await planFor(3);
console.log('hosts    steps   gather     plan      all   (processor seconds)');
for (const size of sizes) {
  const { steps, ...of } = await planFor(size);
  const cells = [of.gather, of.plan, of.all].map((seconds) => `${seconds.toFixed(2)} s`.padStart(8));
  console.log(`${String(size).padStart(5)} ${String(steps).padStart(8)} ${cells.join(' ')}`);
}
