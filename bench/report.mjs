// node bench/report.mjs: writes docs/performance.md from the figures that the benches kept. Each bench calls it at its end.
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathLines } from './critical-path.mjs';
import { median, megabytes } from './results.mjs';

const root = join(import.meta.dirname, '..');
const fileOf = (name) => join(root, 'bench/results', `${name}.json`);

/** Keeps a bench's result and renders the report anew. */
export function keep(name, result) {
  mkdirSync(join(root, 'bench/results'), { recursive: true });
  writeFileSync(fileOf(name), `${JSON.stringify(result, null, 2)}\n`);
  writeReport();
}

/** What a bench has kept; undefined: it never ran. */
export const kept = (name) => (existsSync(fileOf(name)) ? JSON.parse(readFileSync(fileOf(name), 'utf8')) : undefined);

function writeReport() {
  const sections = Object.entries({ engine, scale, install, link, relay, change, upgrade }).flatMap(([name, section]) =>
    kept(name) ? [section(kept(name))] : [],
  );
  writeFileSync(join(root, 'docs/performance.md'), [introduction, ...sections].join('\n'));
}

const introduction = `# Performance

Every figure here was measured by a bench of this repository, which wrote this page: \`npm run bench:engine\`, \`npm run bench:scale\`, \`npm run bench:install\`,
\`npm run bench:link\`, \`npm run bench:change\` and \`npm run bench:upgrade\` measure again. They want a Debian machine, root, and nobody else at work on it. Hosts and operator share the machine, so seconds
say little; what is compared ran in one go, in turn, and the ratios are what to read. The figures themselves are in \`bench/results/\`.
`;

function engine({ fanOut, limitSeconds, rows, versions, ...described }) {
  const titles = { slipway: 'Slipway', ssh: 'plain ssh', pyinfra: 'pyinfra', ansible: 'Ansible' };
  const lines = rows.map((row) => {
    const ours = rows.find(({ hosts, tool }) => hosts === row.hosts && tool === 'slipway');
    const run = (which) =>
      row[which].stopped === undefined
        ? [seconds(row[which].seconds), times(row[which].seconds / ours[which].seconds)]
        : [`stopped after ${row[which].stopped} s`, ''];
    const { first } = row;
    const costs =
      first.stopped === undefined ? [seconds(first.cpuSeconds), seconds(first.hostsCpuSeconds), `${first.memoryMB} MB`] : ['', '', ''];
    return [row.hosts, titles[row.tool], ...run('first'), ...run('second'), ...costs];
  });
  return `## The engine alone

Four idempotent steps on every host: a directory with mode and owner, a file with content of its own for each host, a link, and a command that is
run only if what it makes is not there. Each tool ran twice: on hosts that nobody had touched (first), and again with nothing to do (second). Every
host is an address of this machine, with a key in known_hosts, behind one OpenSSH server, and has directories of its own. What was written was read
back and compared, and every tool had to report four changes for each host, then none.

- Slipway: fleet, gather, plan, locks, execution and journal of the product, through its own modules. No facts of Kubernetes are gathered.
- plain ssh: one script with the same four things by hand; \`xargs -P ${fanOut}\`. It takes no lock and keeps no record.
- pyinfra ${versions.pyinfra}: \`--parallel ${fanOut} --yes\`.
- Ansible (ansible-core ${versions['ansible-core']}): ${fanOut} forks, pipelining, connections kept, no facts. The second run finds the connections of the first.

Slipway connects to ${fanOut} hosts at a time too, and then works on all. All used the same key exchange (curve25519). Seconds are those of the whole process, from
its start to its end; processor seconds are those of all its processes in the first run, and of the servers with everything they ran (on the hosts); memory is
the highest that all its processes together held in it, beside their programs' files. With one and ten hosts, the median of ${rows[0].rounds} rounds.
${stoppedNote(rows, limitSeconds)}
${table(['hosts', 'tool', 'first', 'times Slipway’s', 'second', 'times Slipway’s', 'processor, first', 'on the hosts', 'memory'], lines)}

${measuredOn({ ...described, versions })}
`;
}

function scale({ rows, ...described }) {
  const sizes = [...new Set(rows.map(({ hosts }) => hosts))];
  const of = (run, hosts) => rows.find((row) => row.run === run && row.hosts === hosts);
  const each = (show) =>
    [...new Set(rows.map(({ run }) => run))].map((run) => [run, ...sizes.map((hosts) => (of(run, hosts) ? show(of(run, hosts)) : ''))]);
  return `## From ${sizes[0]} hosts to ${sizes.at(-1)}

The program as users run it, against one SSH server with an address for every host, which answers as real hosts once did and runs nothing; three of them are
control planes. Binaries are a few bytes each. Processor seconds of the operator's program and all that it starts:

${table(
  ['processor', ...sizes.map((hosts) => `${hosts} hosts`)],
  each(({ cpuSeconds }) => seconds(cpuSeconds)),
)}

Seconds from its start to its end, with that server on the same processors:

${table(
  ['seconds', ...sizes.map((hosts) => `${hosts} hosts`)],
  each((row) => seconds(row.seconds)),
)}

Memory that it held at most, and how often it asked hosts for something:

${table(
  ['memory, round trips', ...sizes.map((hosts) => `${hosts} hosts`)],
  each(({ memoryMB, roundTrips }) => `${memoryMB} MB${roundTrips === 0 ? '' : `, ${roundTrips}`}`),
)}

${measuredOn(described)}
`;
}

function stoppedNote(rows, limitSeconds) {
  return rows.some(({ first, second }) => first.stopped ?? second.stopped) ? `A run is stopped after ${limitSeconds} s.\n` : '';
}

const ways = { hand: 'by hand', kubeadm: 'kubeadm', slipway: 'Slipway' };
const asked = { install: 'install', join: 'one more worker', flag: 'one flag', again: 'a look' };

/** Written by hand: whether others shared a machine's cores is nothing that the bench can tell. */
const acrossRuns = `### From run to run

The medians of all thirteen runs in January 2027: twelve on two cores of an EPYC, and the one above, on a Xeon of model 207. Before the seventh an estimated 6 % of Slipway's
work went, by what perf counts for each program.

| rounds | the cores | by hand | kubeadm | Slipway | of by hand | of kubeadm |
| --- | --- | --- | --- | --- | --- | --- |
| 8 | quiet | 12.4 s | 31.0 s | 14.4 s | 1.16 | 0.47 |
| 8 | shared from outside | 20.3 s | 34.9 s | 23.9 s | 1.18 | 0.68 |
| 8 | shared from outside | 26.0 s | 42.9 s | 31.7 s | 1.22 | 0.74 |
| 12 | quiet for six rounds | 12.4 s | 29.0 s | 15.3 s | 1.23 | 0.53 |
| 5 | shared from outside | 23.1 s | 39.7 s | 25.6 s | 1.11 | 0.64 |
| 5 | steady, and slower than in the first | 14.1 s | 30.7 s | 17.0 s | 1.20 | 0.55 |
| 8 | shared from outside | 19.5 s | 33.0 s | 20.6 s | 1.06 | 0.62 |
| 8 | shared from outside | 20.8 s | 36.7 s | 22.2 s | 1.07 | 0.60 |
| 5 | shared from outside, and unsteady | 19.7 s | 40.1 s | 23.1 s | 1.17 | 0.58 |
| 7 | shared from outside | 18.6 s | 33.3 s | 19.2 s | 1.03 | 0.58 |
| 8 | shared from outside, and very unsteady | 29.4 s | 47.4 s | 28.5 s | 0.97 | 0.60 |
| 6 | shared from outside, and steady | 24.1 s | 40.8 s | 24.3 s | 1.01 | 0.60 |
| 8 | quiet | 12.7 s | 29.0 s | 14.0 s | 1.10 | 0.48 |

Of the seven runs since, six meet both aims for an install, and one misses 1.15. Only the last had quiet cores, and its single rounds still give from 1.02 to 1.26 of by hand; on
shared ones they gave from 0.63 to 1.71. In the first round of the fourth run Slipway still had to pack its archives, which the scripts do before their clocks start; its other five
quiet rounds give 1.17 and 0.49. One more run, before the twelfth, was stopped in its second round, since the cores were not quiet: 25.1 s by hand, 46.7 with kubeadm, 31.2 and
26.8 with Slipway.

A second apply took from 0.79 to 1.07 s in the last run. **Its median is below a second only on quiet, fast cores**: the sixth run had 1.13 s, shared cores take from 1.25 to 2.4 s, and a Xeon of 2 GHz 2.8. The aim was set
on a machine where it took 1.6 s, and is 0.625 of that. Beside the program of that time (commit dcc32a10, made to take Kubernetes 1.36.8), each with a cluster of its own on the
same shared cores, fifty times in turn, it took 0.635 as long, with a standard error of 0.015; fifty earlier pairs had given 0.65.

What is left of it is spread thin: Node.js has three tenths of the work, two calls of kubectl an eighth, and some 300 brief processes on the hosts most of the rest. Other flags
for V8's baseline compiler gave nothing that could be measured, leaving the unused parts of ssh2 out of the bundle 5 ms, and half as many chunks 10 ms. The build of yaml for browsers, with
which those fifty pairs were made, may save a hundredth, but reads \`!!binary\` otherwise.
`;

function install({ rows, ...described }) {
  const { runs } = rows.at(-1).slipway;
  // Not every run has measured all.
  const of = (way, what) => (rows.every((row) => row[way]?.[what] !== undefined) ? median(rows.map((row) => row[way][what])) : undefined);
  const cell = (value, write) => (value === undefined ? '' : write(value));
  const stages = ['gather', 'deliver', 'activate', 'ready', 'verify'];
  const present = Object.keys(ways).filter((way) => rows[0][way] !== undefined);
  return `## An install, one more worker, one flag, a look

The same cluster (one control plane, two workers, from binaries that are there already) in several ways, in turn, on systemd hosts of this machine that nobody had
touched; then a third worker, one more flag of the API server, and a look whether all is well.

- by hand: \`bench/install.sh\`, which knows this one case, starts everything in parallel over plain OpenSSH, checks nothing and keeps nothing.
- kubeadm: \`bench/kubeadm.sh\`, which imports images from archives, and calls \`kubeadm init\` and \`join\` when what they need has arrived. There is no HAProxy on its
  nodes, no encryption at rest, and no audit log.
- Slipway: \`slipway apply\` and \`join\`. Not in the others: digests of what arrived, plan, record and journal.

All are measured until everything is on the hosts, all nodes are Ready and both pods of CoreDNS are; the flag until the API server is ready with it. A look by hand is
one command on each host and three to the API; Slipway's is a second apply, which finds nothing to do. The look, the worker and the flag each begin when the
processors have come to rest. The aims: an install in 1.15 of by hand and 0.7 of kubeadm, and a second apply in a second.

${table(
  ['', ...Object.values(ways), 'of by hand', 'of kubeadm'],
  Object.entries(asked).map(([what, title]) => {
    const [hand, kubeadm, slipway] = Object.keys(ways).map((way) => of(way, what));
    const ratio = (other) => cell(slipway && other && slipway / other, times);
    return [title, ...[hand, kubeadm, slipway].map((value) => cell(value, seconds)), ratio(hand), ratio(kubeadm)];
  }),
)}

${rows.length === 1 ? 'One round.' : `The median of ${rows.length} rounds.`} An install ends when the kubelet asks CoreDNS once more whether that is ready: it asks first as the container
starts, which is too early, and again up to a second later. Rounds differ by that second, whoever installs, and so may the medians of a few. Every second round takes
the ways in the opposite order.

${table(
  ['round', ...present.map((way) => ways[way]), ...stages.map((stage) => `${stage} done`)],
  rows.map((row, i) => [
    i + 1,
    ...present.map((way) => seconds(row[way].install)),
    ...stages.map((stage) => seconds(row.slipway.runs.install.stages[stage])),
  ]),
)}

Stages are seconds since \`apply\` was called: all hosts were read; the last binary was on its host; the last unit was told to start; everything done,
nodes and CoreDNS Ready; every check of the cluster done.
${['install', 'join'].map((run) => pathSection(asked[run], runs[run]?.path)).join('')}
### What the processors did

Operator and hosts share this machine's processors, which are at work nearly all the time: seconds follow from what they have to do. Processor
seconds of the whole machine until the cluster is there, by what the processes are for, as the kernel accounts for them (acct(5)), each the median of
the rounds:

${table(
  ['processor seconds', ...present.map((way) => ways[way])],
  ['all', ...Object.keys(rows[0].slipway.processor.purposes)].map((purpose) => [
    purpose,
    ...present.map((way) =>
      median(rows.map((row) => (purpose === 'all' ? row[way].processor.all : row[way].processor.purposes[purpose]))).toFixed(1),
    ),
  ]),
)}

What Slipway does beyond the script by hand, and where it shows: daemons in sandboxes of systemd (the script has lighter ones, for the control plane
alone); manifests and labels by kubectl, where the script has one curl; etcdutl; a digest of
every archive; and for each file a temporary one, a flush and a rename, with a record for reset, where the script unpacks one tar. Importing images one by one does not
show: the script imports one archive. And the script starts flanneld before nodes have their subnets, which mostly come within its first second; where they do not, it ends
and starts again. Slipway waits for them. A sandbox takes systemd 252 some 0.09 processor seconds here, most of them to read again and again the list of mounts, of which a
host of the lab has 77.

An artefact of one file travels without a tar, and is written as it is decompressed: for 600 MB an EPYC takes 0.54 processor seconds so, and 0.81 through a pipe into tar.

To a host that is near, little more than half of SSH's window is used: sshd grows its buffer for a whole one in small steps, each a copy of all. And archives are read
into the same memory again and again. In one install each under perf, with the API server's time the same to 3 %, sshd took 1.6 processor seconds for 2.3, and Node.js 3.8 for 4.5.

What looks like a saving and was left alone; the figures are of a Xeon without instructions for SHA-256, where no other processor is named:

- Another digest for archives. openssl hashes 270 MB/s with SHA-256, 420 with SHA-512 and 530 with BLAKE2b, which is up to 1 of 60 processor seconds; but the
  operator's machine would have to hash every new archive once more, and the first host waits for that.
- Lighter compression on fast links. Four binaries of Kubernetes 1.37.3, 396 MB, are 99 MB with \`zstd -3\`, and an EPYC undoes that in 0.42 processor seconds. \`zstd -1\`
  saves 0.02 of them for 10 MB more, \`zstd --fast=1\` 0.09 for 24, lz4 0.13 for 59; sshd and the digest alone take 0.004 for each MB there, which is 0.04, 0.10 and 0.24.
- One import for all images. It would spare three hosts 0.12 processor seconds of an EPYC together, and have each kubelet, which needs only \`pause\`, wait for the bytes of CoreDNS.
- One read of an archive for all hosts. Reading 600 MB from the kernel's cache takes an EPYC with shared cores 0.2 to 0.3 processor seconds, and an install sends 480; the slowest host would set the pace of all.
- A startup probe for CoreDNS, so that the kubelet's first question does not come too early. The answer then waits for one more look of the kubelet: on an EPYC with shared
  cores the pods were ready 1.8 s after their sandboxes were asked for, and 1.4 s without it (medians of six installs each).
- Starting flanneld with the kubelet, as the script does. On that EPYC each of four installs then had two or three restarts, and four that waited for the subnets had none.
- The bytes of kube-proxy once the API server is ready, and those of crictl last of all. Ten installs with that order and ten without, in turn, both had a median of 17.0 s on that EPYC.
- No flush of the binaries, which the script does without. Thirteen installs on that EPYC, six of them without, showed no difference; they took from 19 to 29 s, so that a
  small one would not show. And a loss of power would leave half a program.

${table(
  ['operator’s process', 'processor', 'memory'],
  Object.keys(runs).map((run) => {
    const middle = (key) => median(rows.map(({ slipway }) => slipway.runs[run][key]));
    return [run === 'again' ? 'a second apply' : asked[run], seconds(middle('cpuSeconds')), `${Math.round(middle('memoryMB'))} MB`];
  }),
)}

${traffic(runs)}

${measuredOn(described)}

${acrossRuns}`;
}

/** The steps without which a run would have ended earlier. */
function pathSection(title, path) {
  if (path === undefined) return '';
  return `
### What the last ${title} waited for

Each from the moment at which the one before it had ended:

${table(
  ['until', 'took', 'what'],
  pathLines(path).map(({ until, seconds: took, what }) => [seconds(until), seconds(took), what]),
)}
`;
}

const clients = { new: 'a new connection for each request', kept: 'a kept connection', service: 'a Service' };
const seen = ({ requests, failed, gap }) => `${failed} of ${requests}, ${seconds(gap)}`;

function change({ rows, ...described }) {
  return `## A running cluster that changes

Three control planes and two workers; on a worker ten rounds a second through the node's own endpoint of the Kubernetes API (a write and a read), and to a
workload of two pods behind a Service, each request with a second to be answered. Shown are the requests that failed, and the longest time without an answer.
The aim is none, and less than 2 s.

${table(
  ['one more', ...Object.values(clients), 'the change took'],
  rows.map(({ what, clients: saw, seconds: took }) => [what, ...Object.keys(clients).map((mode) => seen(saw[mode])), seconds(took)]),
)}

${measuredOn(described)}
`;
}

function upgrade({ rows, ...described }) {
  const all = { ...clients, gated: 'a Service of pods with a readiness gate', watch: 'events of a watch' };
  return `## An upgrade to the next minor of Kubernetes

The same hosts and clients, from one snapshot: by hand and by \`slipway upgrade\`. By hand is \`bench/upgrade.sh\`: all binaries, then one control plane after
the other, then each node without its pods. Not by hand: a snapshot of etcd, gates, a way back, and a verification.

${table(
  ['', ...Object.values(all), 'containers restarted in their place', 'objects', 'it took'],
  rows.map(({ what, clients: saw, restarts, same, seconds: took }) => [
    what,
    ...Object.keys(all).map((mode) => seen(saw[mode])),
    restarts,
    same ? 'as before' : 'others',
    seconds(took),
  ]),
)}

${measuredOn(described)}
`;
}

function link({ link, straight, slow, ...described }) {
  const stages = ['gather', 'deliver', 'activate', 'ready', 'verify'];
  const line = (title, one, other) => [title, seconds(one), seconds(other), times(other / one)];
  return `## Over a slow link

The same install once straight and once with every host behind a link of its own: ${link.roundTripMs} ms there and back, ${link.mbitPerSecond} Mbit/s in each direction. Only the operator's
connections go through it; the hosts reach each other as before.

${table(
  ['seconds until', 'straight', 'through the link', 'ratio'],
  [
    ...stages.map((stage) => line(`${stage} done`, straight.install.stages[stage], slow.install.stages[stage])),
    line('the end of an apply after it', straight.again.seconds, slow.again.seconds),
  ],
)}

What the link's time was used for: bytes that were sent to a host, over the time in which its archives arrived, as a part of what the link could carry.

${table(
  ['host', 'sent', 'archives arrived in', 'of the link’s capacity'],
  slow.install.hosts.map(({ host, bytesSent, deliverSeconds, linkUsed }) => [
    host,
    megabytes(bytesSent),
    seconds(deliverSeconds),
    `${Math.round(100 * linkUsed)} %`,
  ]),
)}

${measuredOn(described)}
`;
}

function relay({ link, megabytes: size, rows, ...described }) {
  return `### Hosts that give to each other

An archive of ${size} MB for hosts that share one link of ${link.mbitPerSecond} Mbit/s to the operator, and have ${link.betweenHosts / 1000} Gbit/s between them.

${table(
  ['', 'seconds', 'times one host’s'],
  rows.map(({ title, seconds: took }) => [title, seconds(took), times(took / rows[0].seconds)]),
)}

${measuredOn(described)}
`;
}

function traffic({ install, again }) {
  return table(
    ['over one connection', 'round trips', 'sent', 'received', 'round trips of an apply after it', 'sent', 'received'],
    install.hosts.map(({ host, roundTrips, bytesSent, bytesReceived }) => {
      const later = again.hosts.find((one) => one.host === host);
      return [
        host,
        roundTrips,
        megabytes(bytesSent),
        megabytes(bytesReceived),
        later.roundTrips,
        megabytes(later.bytesSent),
        megabytes(later.bytesReceived),
      ];
    }),
  );
}

function measuredOn({ date, machine, versions }) {
  const named = Object.entries(versions).map(([name, version]) => `${name} ${version}`);
  return `Measured on ${date}: ${machine.cores} cores (${machine.processor}), ${machine.memoryGiB} GiB, ${machine.system}, load ${machine.load} when it began; ${named.join(', ')}.`;
}

function table(head, rows) {
  const line = (cells) => `| ${cells.join(' | ')} |`;
  return [line(head), line(head.map(() => '---')), ...rows.map(line)].join('\n');
}

function seconds(number) {
  return `${number.toFixed(number < 10 ? 2 : 1)} s`;
}

function times(ratio) {
  return ratio.toFixed(2);
}

if (process.argv[1] === import.meta.filename) writeReport();
