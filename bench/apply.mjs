import { closeSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { KUBECTL } from '../dist/src/components/topology.js';
import { addonStep } from '../dist/src/phases/steps/step-ids.js';
import { criticalPath, unitTimes } from './critical-path.mjs';
import { measured } from './measure.mjs';
import { megabytes, rounded } from './results.mjs';

/**
 * One run of slipway: seconds since its start at which each stage was over, what it waited for, and what it cost the operator's process. `verb`: with its
 * arguments; `done` is called before it verifies; `node`: the one that a running cluster is to get.
 */
export async function slipway(lab, { name, verb = ['apply'], done, node }) {
  const file = join(lab.work, `${name}.ndjson`);
  writeFileSync(file, '');
  const dnsWatch = await lab.standBy(lab.addresses[0], UNTIL_DNS_IS_READY);
  const nodeSeen = node && seen(await lab.standBy(lab.addresses[0], untilNodeIsReady(node)));
  const began = Date.now();
  const watching = done && whenWritten(file, '"stage":"verify"', done);
  let dnsSeen;
  const watchingDns = whenWritten(file, DNS_APPLIED, () => (dnsSeen = seen(dnsWatch)));
  const run = await measured([...lab.slipway, ...verb, '-f', lab.clusterFile, '--yes', '--events', file], { name, cwd: lab.work });
  watching?.end();
  watchingDns.end();
  dnsWatch.dismiss();
  await run.end();
  if (run.code !== 0) throw new Error(`slipway ${verb.join(' ')} ended with code ${run.code}:\n${run.output}`);
  const events = readFileSync(file, 'utf8')
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));
  const found = read(events, { began, ready: await readyAt(lab, { dnsSeen: await dnsSeen, nodeSeen: await nodeSeen }) });
  return {
    ...found,
    seconds: rounded(run.seconds),
    cpuSeconds: rounded(run.cpuSeconds),
    memoryMB: Math.round(run.memory / 1e6),
    ...(found.steps === 0 ? {} : { path: criticalPath(events, began), units: await unitTimes(lab, began) }),
  };
}

/** Calls back once when a file that grows has this text. Each look reads only what is new: it takes the processors that are being measured. */
function whenWritten(file, text, then) {
  const descriptor = openSync(file);
  let read = '';
  const looking = setInterval(() => {
    read = read.slice(-text.length) + readFileSync(descriptor, 'utf8');
    if (!read.includes(text)) return;
    clearInterval(looking);
    then();
  }, 100);
  return {
    end() {
      clearInterval(looking);
      closeSync(descriptor);
    },
  };
}

/** How the event begins. */
const DNS_APPLIED = `"step.done","step":{"id":"${addonStep({ name: 'cp-1' }, 'coredns')}"`;

/** Resolves with the moment, in ms, at which a watch on the control plane has ended well, as the scripts see things; with Infinity if it has not. */
const seen = async (watch) => ((await watch.run()) ? Date.now() : Infinity);

const UNTIL_DNS_IS_READY = `${KUBECTL} -n kube-system wait deployment coredns '--for=jsonpath={.status.readyReplicas}=2' --timeout=60s`;

const untilNodeIsReady = (node) =>
  ['create', 'condition=Ready'].map((what) => `${KUBECTL} wait node ${node} --for=${what} --timeout=60s`).join(' && ');

/**
 * When the last node and the last pod of CoreDNS were Ready for certain, in ms: a verify that has seen it comes later. The API server notes whole
 * seconds, so it is the end of that second, unless a watch has seen them before.
 */
async function readyAt(lab, { dnsSeen = Infinity, nodeSeen = Infinity }) {
  const stdout = await lab.ssh(
    lab.addresses[0],
    `${KUBECTL} get nodes -o json; ${KUBECTL} -n kube-system get pods -l k8s-app=kube-dns -o json`,
  );
  const [nodes, pods] = stdout.split(/(?<=^})\n/m).map((text) => (text.trim() === '' ? undefined : JSON.parse(text)));
  return Math.max(Math.min(lastReady(nodes), nodeSeen), Math.min(lastReady(pods), dnsSeen));
}

function lastReady({ items }) {
  const ready = items.map(({ status }) => status.conditions.find(({ type }) => type === 'Ready'));
  if (ready.some((condition) => condition?.status !== 'True')) throw new Error('not everything is Ready');
  return Math.max(...ready.map(({ lastTransitionTime }) => Date.parse(lastTransitionTime))) + 1000;
}

function read(events, { began, ready }) {
  const at = (event) => (Date.parse(event.time) - began) / 1000;
  const last = (test) => events.filter(test).map(at).at(-1);
  const done = events.filter(({ code }) => code === 'step.done');
  const stages = {
    gather: last(({ code }) => code === 'host.gathered'),
    deliver: last(({ code, step }) => code === 'step.done' && step.kind === 'artefact'),
    activate: last(({ code, step }) => code === 'step.done' && step.kind === 'unit'),
    done: last(({ code }) => code === 'step.done'),
    // As the oracle sees it: everything done, all nodes and CoreDNS Ready.
    ready:
      done.length === 0
        ? undefined
        : Math.max(
            last(({ code, stage }) => code === 'stage' && stage === 'verify'),
            (ready - began) / 1000,
          ),
    verify: last(({ code }) => code === 'run.finished'),
  };
  const { stats } = events.find(({ code }) => code === 'run.finished');
  const hosts = Object.entries(stats).map(([host, traffic]) => ({ host, ...traffic, deliverSeconds: deliverSeconds(host) }));
  return { steps: done.length, stages, hosts };

  /** Its archives arrive one after the other: from the first to the last. */
  function deliverSeconds(host) {
    const own = events.filter(({ step }) => step?.host === host && step.kind === 'artefact');
    return own.length === 0 ? undefined : rounded(at(own.at(-1)) - at(own[0]));
  }
}

/** For the terminal. */
export function describe(run) {
  const stages = Object.entries(run.stages).filter(([, seconds]) => seconds !== undefined);
  console.log(`  ${stages.map(([stage, seconds]) => `${stage} ${seconds.toFixed(1)}`).join(', ')} s`);
  console.log(
    `  the operator's process: ${run.seconds.toFixed(1)} s, ${run.cpuSeconds.toFixed(1)} s of processor time, ${run.memoryMB} MB`,
  );
  for (const { host, unit, started, ready, restarts } of run.units ?? [])
    if (ready > 0) console.log(`    ${host} ${unit}: started ${started.toFixed(1)}, ready ${ready.toFixed(1)}${restarts > 0 ? `, ${restarts} restarts` : ''}`); // prettier-ignore
  for (const { host, roundTrips, bytesSent, bytesReceived } of run.hosts)
    console.log(`  ${host}: 1 connection, ${roundTrips} round trips, ${megabytes(bytesSent)} sent, ${megabytes(bytesReceived)} received`);
}
