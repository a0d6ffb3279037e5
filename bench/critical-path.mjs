import { waitsFor } from '../dist/src/engine/order.js';
import { rounded } from './results.mjs';

/** What is shorter is told together with what follows. */
const BRIEF = 0.15;

/**
 * Of a run, the steps without which its last one would have ended earlier, in order: each began when the one before it had ended. `waited` are seconds between
 * the two, `took` those of the step itself. `events`: as --events writes them; `began`: of the command, in ms since 1970.
 */
export function criticalPath(events, began) {
  const { plan } = events.findLast(({ code }) => code === 'plan.made');
  const waits = waitsFor(plan.steps);
  const at = (code) =>
    new Map(events.flatMap((event) => (event.code === code ? [[event.step.id, (Date.parse(event.time) - began) / 1000]] : [])));
  const [started, done] = [at('step.started'), at('step.done')];
  const latest = (ids) =>
    ids.filter((id) => done.has(id)).reduce((last, id) => (last === undefined || done.get(id) > done.get(last) ? id : last), undefined);
  const steps = new Map(plan.steps.map((step) => [step.id, step]));
  const path = [];
  for (let id = latest([...steps.keys()]); id !== undefined; id = latest(waits.get(id))) path.unshift(id);
  let before = (Date.parse(events.find(({ code, stage }) => code === 'stage' && stage === 'run').time) - began) / 1000;
  return path.map((id) => {
    // Archives are told of when the first byte is read, which may be before the one in front of them is unpacked.
    const start = Math.max(before, started.get(id));
    const { host, summary } = steps.get(id);
    const link = { id, host, summary, waited: rounded(start - before), took: rounded(done.get(id) - start), until: rounded(done.get(id)) };
    before = done.get(id);
    return link;
  });
}

/** Lines for the terminal: `UNTIL: SECONDS HOST: WHAT`, where what is brief stands with its successor. */
export function pathLines(path) {
  const lines = [];
  let brief = 0;
  for (const { host, summary, waited, took, until } of path) {
    const seconds = waited + took;
    if (seconds < BRIEF && path.at(-1).until !== until) {
      brief++;
      continue;
    }
    const more = brief === 0 ? '' : ` (after ${brief} brief ones)`;
    const idle = waited < BRIEF ? '' : `, of which ${waited.toFixed(1)} before it began`;
    lines.push({ until, seconds, what: `${host}: ${summary}${more}${idle}` });
    brief = 0;
  }
  return lines;
}

/** When each unit of a cluster was started and when it was ready, in seconds since `began`: what the last waits have waited for. */
export async function unitTimes({ addresses, ssh }, began) {
  const show =
    'for u in $(ls /etc/systemd/system /usr/lib/systemd/system | grep -E "^(etcd|kube.*|containerd|flanneld|api-endpoint)\\.service$" | sort -u); do ' +
    'systemctl show -p Id,NRestarts,InactiveExitTimestampMonotonic,ActiveEnterTimestampMonotonic "$u"; echo; done; echo "now $(cut -d " " -f 1 /proc/uptime) $(date +%s.%N)"; hostname';
  const hosts = await Promise.all(
    addresses.map(async (address) => {
      const lines = (await ssh(address, show)).trim().split('\n');
      const host = lines.pop();
      const [, uptime, now] = lines.pop().split(' ').map(Number);
      const seconds = (monotonic) => rounded(now - uptime + Number(monotonic) / 1e6 - began / 1000);
      return lines
        .join('\n')
        .trim()
        .split('\n\n')
        .filter((block) => block !== '')
        .map((block) => {
          const value = Object.fromEntries(block.split('\n').map((line) => line.split('=')));
          return {
            host,
            unit: value.Id.replace('.service', ''),
            started: seconds(value.InactiveExitTimestampMonotonic),
            ready: seconds(value.ActiveEnterTimestampMonotonic),
            restarts: Number(value.NRestarts),
          };
        });
    }),
  );
  return hosts.flat();
}
