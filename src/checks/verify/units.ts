import { count } from '../../base/words.ts';
import type { Host } from '../../config/cluster.ts';
import { scriptOf } from '../../base/scripts.ts';
import { unitsIn } from '../../components/declare.ts';
import { isUp, readUnits, staysDown, type UnitActivity } from '../../engine/state.ts';
import { hasLostData } from '../../view/members.ts';
import { hintFor, lastWords, relevantLines } from './unit-log.ts';
import {
  COMING_UP,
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
    const looks = context.cluster.hosts.flatMap((host) => {
      const output = context.seen(host);
      return output === undefined ? [] : [{ host, ...parseUnits(output) }];
    });
    const findings = looks.flatMap(({ host, ...look }) => judge(host, unitsOf(context, host), look));
    const warnings = looks.flatMap(({ host, after }) => stoppedCompanions(context, host, after));
    const restarts = looks.flatMap(({ host, after }) =>
      Object.entries(after).flatMap(([unit, { restarts: n }]) => (n > 0 ? [{ host: host.name, unit, restarts: n }] : [])),
    );
    const total = looks.reduce((sum, { host }) => sum + unitsOf(context, host).length, 0);
    return verdict([...findings, ...warnings], {
      message: `${count(total, 'unit')} on ${count(looks.length, 'host')}`,
      data: { units: total, restarts },
    });
  },
  quick: (context) => fromStates(context),
};

interface Unit extends UnitActivity {
  sub: string;
  result: string;
}

/** Two looks at a host's units, and the logs of those that are not well; all by their names. */
interface Look {
  before: Record<string, Unit>;
  after: Record<string, Unit>;
  logs: Record<string, string>;
}

/** The inverse of the probe. */
function parseUnits(output: string): Look {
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

function judge(host: Host, names: readonly string[], { before, after, logs }: Look): VerifyFinding[] {
  return names.flatMap((name) => {
    const unit = after[name];
    if (!unit?.loaded) return [notLoaded(host, name, unit)];
    const more = unit.restarts - (before[name]?.restarts ?? unit.restarts);
    const what = state(unit, more);
    if (what === undefined) return [];
    const stopped = unit.active === 'inactive' && unit.result === 'success';
    const log = logs[name] ?? '';
    const lines = stopped ? lastWords(log) : relevantLines(log);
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

/** Beside a unit that is down itself they are not worth a word. */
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

/** What is wrong with a unit, in words after its name; undefined: nothing. `more`: restarts between two looks. */
function state({ active, sub, result, restarts }: Unit, more: number): string | undefined {
  if (active === 'active' && more === 0) return undefined;
  if (active === 'active' || sub === 'auto-restart' || (active === 'activating' && more > 0))
    return `keeps restarting (${count(restarts, 'restart')})`;
  if (active === 'activating') return restarts > 0 ? `does not become ready (${count(restarts, 'restart')})` : 'does not become ready';
  return `is ${active}${result && result !== 'success' ? ` (${result})` : ''}`;
}

/** Restarts from which a unit that is starting once more is taken to be in a loop. */
const LOOP = 3;

/** After a boot daemons end until what they need is there. */
const hasJustBooted = ({ facts }: VerifyContext, { name }: Host): boolean => (facts[name]?.uptime ?? Infinity) < COMING_UP;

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
