import { count } from '../../base/words.ts';
import type { Host } from '../../config/cluster.ts';
import { scriptOf } from '../../base/scripts.ts';
import { unitsIn } from '../../components/declare.ts';
import { isUp, readUnits, staysDown, type UnitActivity } from '../../engine/state.ts';
import { hasLostData } from '../../view/members.ts';
import { hintFor, lastLogLines, relevantLines } from './unit-log.ts';
import {
  STARTUP_SECONDS,
  declared,
  failing,
  verdict,
  warning,
  type CheckResult,
  type VerifyFinding,
  type VerifyCheck,
  type VerifyContext,
} from './verify.ts';

const unitsOf = (context: VerifyContext, host: Host): string[] =>
  declared(context, host).flatMap(({ declaration: { unit } }) => (unit ? [unit.name] : []));

export const units: VerifyCheck = {
  id: 'units',
  title: 'Every systemd unit is active and stable',
  covers: () => true,
  probe: (host, context) => scriptOf('checks/units', { UNITS: declared(context, host).flatMap(unitsIn), PATIENCE: context.patience }),
  run(context) {
    const byHost = context.cluster.hosts.flatMap((host) => {
      const output = context.seen(host);
      return output === undefined ? [] : [{ host, ...parseUnits(output) }];
    });
    const findings = byHost.flatMap(({ host, ...look }) => judge(host, unitsOf(context, host), look));
    const warnings = byHost.flatMap(({ host, after }) => stoppedCompanions(context, host, after));
    const restarts = byHost.flatMap(({ host, after }) =>
      Object.entries(after).flatMap(([unit, { restarts: n }]) => (n > 0 ? [{ host: host.name, unit, restarts: n }] : [])),
    );
    const total = byHost.reduce((sum, { host }) => sum + unitsOf(context, host).length, 0);
    return verdict([...findings, ...warnings], {
      message: `${count(total, 'unit')} on ${count(byHost.length, 'host')}`,
      data: { units: total, restarts },
    });
  },
  quick: (context) => fromStates(context),
};

interface Unit extends UnitActivity {
  sub: string;
  result: string;
}

/** Two samples of a host's unit states, and the logs of the unhealthy units, all keyed by unit name. */
interface Samples {
  before: Record<string, Unit>;
  after: Record<string, Unit>;
  logs: Record<string, string>;
}

/** Parses the probe's output. */
function parseUnits(output: string): Samples {
  const [, before = '', rest = ''] = /^@before\n([\s\S]*?)\n@after\n([\s\S]*)$/.exec(output.trim()) ?? [];
  const [after = '', ...logs] = rest.split(/\n@log /);
  const read = (text: string): Record<string, Unit> =>
    readUnits(text, (value) => ({ sub: value['SubState'] ?? '', result: value['Result'] ?? '' }));
  return {
    before: read(before),
    after: read(after),
    logs: Object.fromEntries(logs.map((text) => [text.slice(0, text.search(/\n|$/)), text.slice(text.search(/\n|$/) + 1)])),
  };
}

function judge(host: Host, names: readonly string[], { before, after, logs }: Samples): VerifyFinding[] {
  return names.flatMap((name) => {
    const unit = after[name];
    if (!unit?.loaded) return [notLoaded(host, name, unit)];
    const more = unit.restarts - (before[name]?.restarts ?? unit.restarts);
    const what = state(unit, more);
    if (what === undefined) return [];
    const stopped = unit.active === 'inactive' && unit.result === 'success';
    const log = logs[name] ?? '';
    const lines = stopped ? lastLogLines(log) : relevantLines(log);
    const evidence = lines.length > 0 ? [`${host.name} ${name}:`, ...lines.map((line) => `  ${line}`)].join('\n') : undefined;
    const hint = stopped
      ? `it was stopped manually: start it with slipway apply or systemctl start ${name}`
      : (hintFor(lines) ?? `journalctl -u ${name} on the host shows details`);
    return [failing(host.name, `${name} ${what}`, { hint, evidence })];
  });
}

const notLoaded = (host: Host, name: string, unit: UnitActivity | undefined): VerifyFinding =>
  isUp(unit)
    ? failing(host.name, `${name} is running but could not restart: it is masked, or its unit file is missing`, {
        hint: 'slipway repair fixes it',
      })
    : failing(host.name, `${name} is not installed`, { hint: 'slipway apply installs it' });

/** Warns of stopped companion units, unless their main unit is down too. */
function stoppedCompanions(context: VerifyContext, host: Host, states: Readonly<Record<string, UnitActivity>>): VerifyFinding[] {
  return declared(context, host)
    .filter(({ declaration: { unit } }) => unit === undefined || states[unit.name]?.active === 'active')
    .flatMap(({ declaration: { companions = [] } }) => companions)
    .flatMap(({ name, loss }) => {
      if (!staysDown(states[name])) return [];
      const { loaded, active } = states[name]!;
      return [warning(host.name, `${name} is ${loaded ? active : 'not installed'}, so ${loss}`, { hint: 'slipway repair starts it' })];
    });
}

/** Describes a unit's problem, to follow its name; undefined if it is healthy. `more` counts restarts between the two samples. */
function state({ active, sub, result, restarts }: Unit, more: number): string | undefined {
  if (active === 'active' && more === 0) return undefined;
  if (active === 'active' || sub === 'auto-restart' || (active === 'activating' && more > 0))
    return `keeps restarting (${count(restarts, 'restart')})`;
  if (active === 'activating') return restarts > 0 ? `does not become ready (${count(restarts, 'restart')})` : 'does not become ready';
  return `is ${active}${result && result !== 'success' ? ` (${result})` : ''}`;
}

/** The number of restarts after which an activating unit counts as crash-looping. */
const LOOP = 3;

/** After a boot, daemons exit and restart until their dependencies are up. */
const hasJustBooted = ({ facts }: VerifyContext, { name }: Host): boolean => (facts[name]?.uptime ?? Infinity) < STARTUP_SECONDS;

function fromStates(context: VerifyContext): CheckResult {
  const findings = context.cluster.hosts.flatMap((host) =>
    unitsOf(context, host).flatMap((name) => {
      const unit = context.states[host.name]?.units[name];
      if (!unit?.loaded) return [notLoaded(host, name, unit)];
      if (unit.active === 'active') return [];
      if (name === 'etcd.service' && hasLostData(context, host))
        return [
          failing(host.name, 'the data directory of etcd is empty', {
            hint: 'if its disk is not mounted, mount it and etcd starts automatically; slipway apply shows details',
          }),
        ];
      if (unit.active === 'activating' && unit.restarts >= LOOP && !hasJustBooted(context, host))
        return [
          failing(host.name, `${name} keeps restarting (${count(unit.restarts, 'restart')})`, { hint: 'slipway verify shows its log' }),
        ];
      if (unit.active === 'activating')
        return [
          warning(host.name, `${name} is still starting`, { hint: 'slipway verify waits for it, and reports why if it does not start' }),
        ];
      return [failing(host.name, `${name} is ${unit.active}`, { hint: 'slipway verify shows its log' })];
    }),
  );
  const warnings = context.cluster.hosts.flatMap((host) => stoppedCompanions(context, host, context.states[host.name]?.units ?? {}));
  return verdict([...findings, ...warnings], { message: `active on ${count(context.cluster.hosts.length, 'host')}` });
}
