// npm run bench:install [-- ROUNDS [COLUMN,...]]: the same cluster installed in three ways, in turn, on fresh hosts of this machine: by the hand-written oracle
// (`hand`, bench/install.sh), by kubeadm with a careful script around it (`kubeadm`, bench/kubeadm.sh) and by `slipway`. Then, on each: one worker more, one
// flag of the API server, and a look whether all is well. Prints seconds, what the machine's processors did meanwhile, and what the install and
// the others waited for (the critical path). Run it on an idle machine.
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../test/setup.mjs';
import { addKubeadm, binariesDirectory } from './binaries.mjs';
import { benchLab } from './lab.mjs';

const rounds = Number(process.argv[2] ?? 3);
const chosen = (process.argv[3] ?? 'hand,kubeadm,slipway').split(',');
const lab = await benchLab('bench', ['--hosts', '4']);
const { work, quiet } = lab;

const { kubernetesVersions } = await import('../dist/src/artifacts/catalog.js');
const { accounting, stopAccounting, untilIdle } = await import('./accounting.mjs');
const { describe, slipway } = await import('./apply.mjs');
const { pathLines } = await import('./critical-path.mjs');
const { keep } = await import('./report.mjs');
const { machine, median, rounded, today } = await import('./results.mjs');
const kubernetesVersion = kubernetesVersions.at(-1);
const described = { date: today(), machine: machine(), versions: { kubernetes: kubernetesVersion, node: process.versions.node } };

/** Of the API server; harmless, and not its default. */
const FLAG = { name: 'event-ttl', value: '2h0m0s' };
const LAST = 'w-3';

async function timed(work) {
  const start = performance.now();
  const said = await work();
  return { seconds: rounded((performance.now() - start) / 1000), said };
}

const onceIdle = (work) => untilIdle().then(work);

/** What one asks when one wants to know whether all is well: every host for its units, and the cluster for its nodes and pods. */
const look = (kubectl) =>
  Promise.all([
    ...lab.addresses.slice(0, 3).map((address) => lab.ssh(address, 'systemctl is-active containerd kubelet flanneld kube-proxy')),
    lab.ssh(lab.addresses[0], `${kubectl} get --raw /readyz && ${kubectl} get nodes && ${kubectl} get pods -A`),
  ]);

/** A script that installs by hand, and how one changes a flag of the API server that it has made. */
async function byHand(name, { script, changeFlag }) {
  const binaries = await binariesDirectory(lab, kubernetesVersion);
  if (name === 'kubeadm') await addKubeadm(lab, { directory: binaries, kubernetesVersion });
  const known = ['--key', join(lab.directory, 'id_ed25519'), '--known-hosts', join(lab.directory, 'known_hosts')];
  const addresses = await lab.fresh();
  await quiet`${join(root, 'bench', script)} --binaries ${binaries} ${known} --prepare ${addresses}`;
  const state = mkdtempSync(join(work, 'state-'));
  const run = async (flags, hosts) => {
    const { stdout, stderr } =
      await quiet`${join(root, 'bench', script)} --binaries ${binaries} ${known} --state ${state} ${flags} ${hosts}`;
    return (stdout + stderr).trim();
  };
  const kubectl = 'kubectl --kubeconfig=/etc/kubernetes/admin.conf';
  const counted = accounting(join(work, 'processes'));
  const install = await timed(() => run([], addresses.slice(0, 3)));
  const processor = counted.end();
  const again = await onceIdle(() => timed(() => look(kubectl)));
  const joined = await onceIdle(() => timed(() => run(['--join'], [addresses[0], addresses[3]])));
  const flag = await onceIdle(() => timed(() => lab.ssh(addresses[0], changeFlag(kubectl))));
  console.log(`  ${install.said.replaceAll('\n', '; ')}\n  join: ${joined.said.replaceAll('\n', '; ')}`);
  return { processor, install: install.seconds, again: again.seconds, join: joined.seconds, flag: flag.seconds };
}

const ways = {
  hand: () =>
    byHand('hand', {
      script: 'install.sh',
      changeFlag: (kubectl) => `set -e
sed -i 's|--profiling=false|--${FLAG.name}=${FLAG.value} &|' /etc/systemd/system/kube-apiserver.service
systemctl daemon-reload
systemctl restart kube-apiserver
until ${kubectl} get --raw /readyz >/dev/null 2>&1; do sleep 0.1; done`,
    }),
  kubeadm: () =>
    byHand('kubeadm', {
      script: 'kubeadm.sh',
      changeFlag: (kubectl) => `set -e
sed -i 's|^\\( *\\)- kube-apiserver$|&\\n\\1- --${FLAG.name}=${FLAG.value}|' /etc/kubernetes/manifests/kube-apiserver.yaml
until grep -qs -e --${FLAG.name}= $(pgrep -x kube-apiserver | sed 's|.*|/proc/&/cmdline|') /dev/null && ${kubectl} get --raw /readyz >/dev/null 2>&1; do sleep 0.1; done`,
    }),
  slipway: async () => {
    await lab.fresh();
    const all = readFileSync(lab.clusterFile, 'utf8');
    const without = all.replace(new RegExp(`^.*name: ${LAST}\\b.*\\n`, 'm'), '');
    if (without === all) throw new Error(`no host ${LAST} in ${all}`);
    writeFileSync(lab.clusterFile, without);
    const counted = accounting(join(work, 'processes'));
    let processor;
    const install = await slipway(lab, { name: 'install', done: () => (processor = counted.end()) });
    const again = await onceIdle(() => slipway(lab, { name: 'again' }));
    if (again.steps !== 0) throw new Error(`the second apply did ${again.steps} steps`);
    writeFileSync(lab.clusterFile, all);
    const joined = await onceIdle(() => slipway(lab, { name: 'join', verb: ['join', LAST], node: LAST }));
    const flags = `  components: { kube-apiserver: { args: { ${FLAG.name}: ${FLAG.value} } } }\n`;
    writeFileSync(lab.clusterFile, all.replace(/^spec:\n/m, `$&${flags}`));
    const flag = await onceIdle(() => slipway(lab, { name: 'flag' }));
    const runs = { install, again, join: joined, flag };
    for (const [name, run] of Object.entries(runs)) {
      console.log(`  ${name}:`);
      describe(run);
      for (const { until, seconds, what } of pathLines(run.path ?? []))
        console.log(`    ${until.toFixed(1).padStart(5)} s: ${seconds.toFixed(1).padStart(4)} s ${what}`);
    }
    return {
      processor,
      install: install.stages.ready,
      again: again.seconds,
      join: joined.stages.ready,
      flag: flag.stages.done,
      runs,
    };
  },
};

const what = { install: 'install', join: 'one worker more', flag: 'one flag', again: 'a look' };
try {
  // As the scripts have `--prepare`.
  if (chosen.includes('slipway')) await lab.warmUp();
  const rows = [];
  for (let round = 1; round <= rounds; round++) {
    const row = {};
    // In both orders, so that none always finds the machine as the same other one has left it.
    for (const way of round % 2 === 1 ? chosen : chosen.toReversed()) {
      console.log(`round ${round}, ${way}:`);
      row[way] = await ways[way]();
      const { processor } = row[way];
      console.log(`  ${Object.entries(what).map(([key, words]) => `${words} ${row[way][key].toFixed(1)} s`).join(', ')}`); // prettier-ignore
      const told = (some) => Object.entries(some).map(([name, seconds]) => `${name} ${seconds}`).join('; '); // prettier-ignore
      console.log(
        `  processor seconds of the install: ${processor.all} (${told(processor.purposes)})\n  programs: ${told(processor.programs)}`,
      );
    }
    rows.push(row);
  }
  if (Object.keys(ways).every((way) => chosen.includes(way))) {
    const middle = (way) => median(rows.map((row) => row[way].install));
    for (const [other, aim] of Object.entries({ hand: 1.15, kubeadm: 0.7 }))
      console.log(`median of the installs, of that of ${other}: ${(middle('slipway') / middle(other)).toFixed(2)} (aim: ${aim})`);
    keep('install', { ...described, rows });
  }
} finally {
  stopAccounting();
  await lab.end();
}
