/** The number of log lines shown for a broken unit. */

import { PROXY_KUBECONFIG } from '../../components/kube-proxy.ts';
import { SCHEDULER_KUBECONFIG } from '../../components/kube-scheduler.ts';

const KEEP = 8;

/** Characters of a line that are shown. */
const WIDTH = 300;

/** Characters of a line that are examined. More would explain nothing and make matching slow. */
const MAX_LINE_LENGTH = 2_000;

/** How far before the last line to read, in milliseconds: an hour-old message does not explain why a daemon exited. */
const RECENT_MS = 120_000;

/**
 * Picks the lines that explain a failure from the output of `journalctl -o short-iso`. Prefers fatal and error lines, and keeps only the
 * last of each repeated message.
 */
export function relevantLines(log: string, keep = KEEP): string[] {
  const seen = new Map<string, { at: number; line: string; rank: number; times: number }>();
  for (const [at, raw] of recent(linesOf(log)).entries()) {
    const line = withoutPrefix(raw);
    if (line === '' || /^-- /.test(line)) continue;
    const key = fingerprint(line);
    seen.set(key, { at, line, rank: rankOf(line), times: (seen.get(key)?.times ?? 0) + 1 });
  }
  const all = [...seen.values()];
  const best = all.reduce((least, { rank }) => Math.min(least, rank), Infinity);
  // If the program logged an error, drop its informational lines. Keep systemd's lines, which show how it exited.
  const chosen = all
    .filter(({ rank }) => rank <= Math.max(best, 2))
    .sort((a, b) => a.rank - b.rank || b.at - a.at)
    .slice(0, keep)
    .sort((a, b) => a.at - b.at);
  return chosen.map(
    ({ line, times }) => `${line.length > WIDTH ? `${line.slice(0, WIDTH)}...` : line}${times > 1 ? ` (${times} times)` : ''}`,
  );
}

/**
 * Shortens the output of a failed wait (src/engine/actions/wait.ts) to the relevant lines of each unit's log, and adds a hint. Text without
 * logs is returned unchanged.
 */
export function explainUnits(evidence: string): { evidence: string; hint?: string } {
  const [head = '', ...sections] = evidence.split(/^(?=\S+\.service is .* its last log lines:$)/m);
  if (sections.length === 0) return { evidence };
  const units = sections.map((section) => {
    const [title = '', ...log] = section.trimEnd().split('\n');
    return { title, lines: relevantLines(log.join('\n')) };
  });
  const hint = hintFor(units.flatMap(({ lines }) => lines));
  return {
    evidence: [head.trimEnd(), ...units.flatMap(({ title, lines }) => [title, ...lines.map((line) => `  ${line}`)])].join('\n'),
    ...(hint === undefined ? {} : { hint }),
  };
}

/** systemd's last lines about a unit that was stopped manually. The unit's own log does not explain that. */
export function lastLogLines(log: string): string[] {
  const lines = linesOf(log).filter((line) => / systemd\[1\]: /.test(line));
  return lines.slice(-2).map((line) => line.replace(/^(\S+) \S+ systemd\[1\]: /, '$1 '));
}

function linesOf(log: string): string[] {
  return log.split('\n').map((line) => line.slice(0, MAX_LINE_LENGTH));
}

function recent(lines: readonly string[]): string[] {
  const timeOf = (line: string): number => Date.parse(line.slice(0, line.indexOf(' ')).replace(/([+-]\d\d)(\d\d)$/, '$1:$2'));
  const last = lines.map(timeOf).reduce((latest, time) => (time > latest ? time : latest), -Infinity);
  // A line without a timestamp continues the previous one.
  let keep = true;
  return lines.filter((line) => {
    const time = timeOf(line);
    if (!Number.isNaN(time)) keep = time >= last - RECENT_MS;
    return keep;
  });
}

/** Strips the journal prefix, such as `2026-11-21T08:35:10+0000 cp-1 kubelet[123]: `. */
function withoutPrefix(line: string): string {
  return line
    .replace(/^\d{4}-\d\d-\d\dT[\d:.]+(?:[+-]\d\d:?\d\d|Z)? \S+ ([^\s:[]+)(?:\[\d+\])?: /, (_, program: string) =>
      program === 'systemd' ? 'systemd: ' : '',
    )
    .trim();
}

/** Lines that differ only in times, numbers and addresses get the same fingerprint. */
function fingerprint(line: string): string {
  return line
    .replace(/^[IWEF]\d{4} \S+ +\d+ /, '')
    .replace(/"(?:ts|time)":"?[^",]*"?/g, '')
    .replace(/0x[0-9a-f]+|[0-9a-f]{8,}|\d+/gi, '#');
}

/** 0: fatal errors; 1: errors; 2: warnings and systemd's messages; 3: everything else. */
function rankOf(line: string): number {
  if (/^F\d{4} |"level":"(?:fatal|panic)"|level=fatal|^panic:|^fatal error:|^Error: |^\[ALERT\]/.test(line)) return 0;
  if (/^E\d{4} .*"command failed"|"Failed to run/.test(line)) return 0;
  if (/^E\d{4} |"level":"error"|level=error|\berr(?:or)?="|^error\b/i.test(line)) return 1;
  if (/^systemd: .*(?:Failed|failed|exited|killed|Stopp)/.test(line)) return 2;
  if (/^W\d{4} |"level":"warn"|level=warn|^\[WARNING\]/.test(line)) return 2;
  return 3;
}

interface Sign {
  pattern: RegExp;
  hint: string;
}

/** Log patterns and their hints. The first match wins. */
const signs: readonly Sign[] = [
  {
    // Hosts keep the earlier wording of the script (formats/rewordings.ts).
    pattern: /has lost its etcd data|had data of etcd, and has none/,
    hint: 'mount the data disk and etcd starts automatically; its log explains what to do if the data is lost',
  },
  {
    pattern: /has rejected pods that were ready/,
    hint: 'the pods no longer fit on the node, and the next node may be affected too: reserve less, or drain each node before it is updated',
  },
  { pattern: /no space left on device/i, hint: 'a file system is full: df -h, df -i' },
  { pattern: /read-only file system/i, hint: 'a file system has become read-only: dmesg shows why' },
  {
    pattern: /too many open files|inotify_init/i,
    hint: 'inotify instances or file handles have run out: sysctl fs.inotify.max_user_instances',
  },
  { pattern: /address already in use/i, hint: 'another process has the port: ss -tlnp' },
  {
    pattern: /certificate has expired or is not yet valid/i,
    hint: 'a certificate has expired, or the clock is wrong: timedatectl, then slipway apply',
  },
  {
    pattern: /x509|tls: (?:bad|unknown) certificate|certificate signed by unknown authority|private key does not match/i,
    hint: 'certificates do not match: slipway apply reissues and installs them',
  },
  {
    pattern: /no configuration has been provided|unable to load in-cluster configuration/,
    hint: `with a custom --config, --kubeconfig is ignored: that file needs clientConnection.kubeconfig, ${SCHEDULER_KUBECONFIG} for kube-scheduler and ${PROXY_KUBECONFIG} for kube-proxy`,
  },
  {
    pattern:
      /unknown flag|unknown shorthand flag|failed to parse|failed validate|invalid (?:configuration|value|argument)|error unmarshall?ing|strict decoding error|couldn't (?:load|parse)/i,
    hint: 'its settings cannot be read: check components.*.args in the cluster file, then slipway apply',
  },
  { pattern: /exec format error|status=203\/EXEC/i, hint: 'its binary cannot be run: slipway apply reinstalls it' },
  { pattern: /swap/i, hint: 'swap is on: swapoff -a, and take it out of /etc/fstab' },
  // The API server's fencing script killed it, not the kernel.
  { pattern: /the API server starts when it does/, hint: 'fix etcd: the API server then starts automatically' },
  {
    pattern: /status=137|signal=?9|killed, status=9|oom[- ]kill/i,
    hint: 'it was killed, possibly for lack of memory: dmesg | grep -i oom',
  },
  {
    pattern: /127\.0\.0\.1:2379.*(?:refused|deadline)|(?:refused|deadline).*127\.0\.0\.1:2379/i,
    hint: 'etcd on this host does not answer: systemctl status etcd',
  },
  {
    pattern: /127\.0\.0\.1:6444.*(?:refused|EOF|deadline|timeout)/i,
    hint: 'the API is unreachable: systemctl status api-endpoint here, kube-apiserver on the control planes',
  },
  {
    pattern: /127\.0\.0\.1:6443.*(?:refused|EOF|deadline|timeout)/i,
    hint: 'the API server on this host does not answer: systemctl status kube-apiserver',
  },
  {
    pattern: /validate CRI v1 (?:runtime|image) API|failed to run Kubelet: validate service connection/i,
    hint: 'the container runtime does not respond on its socket: check its service with systemctl status',
  },
  {
    pattern: /no such file or directory/i,
    hint: 'a file is missing: slipway apply restores managed files; you must provide any file named by a custom flag, outside /root, /home or /tmp',
  },
  {
    pattern: /permission denied/i,
    hint: 'it cannot read a file: slipway apply fixes modes and owners of managed files; a file named by a custom flag must belong to the daemon’s user and be outside /root and /home',
  },
  { pattern: /unauthorized|forbidden/i, hint: 'the API refuses its identity: slipway apply renews certificates and permissions' },
];

/** The hint for these log lines, or undefined if no pattern matches. */
export function hintFor(lines: readonly string[]): string | undefined {
  return signs.find(({ pattern }) => lines.some((line) => pattern.test(line)))?.hint;
}
