import { count } from '../../base/words.ts';
import type { Host } from '../../config/cluster.ts';
import { scriptOf } from '../../base/scripts.ts';
import { unitsIn } from '../../components/declare.ts';
import { isDown, type UnitState } from '../../engine/state.ts';
import { hasLostData } from '../../view/members.ts';
import { hintFor, lastWords, relevantLines } from './unit-log.ts';
import {
  COMING_UP,
  declared,
  failing,
  verdict,
  warning,
  type CheckContext,
  type CheckResult,
  type VerifyFinding,
  type VerifyCheck,
  type VerifyContext,
} from './verify.ts';

const unitsOf = (context: VerifyContext, host: Host): string[] =>
  declared(context, host).flatMap(({ declaration: { unit } }) => (unit ? [unit.name] : []));

export const units: VerifyCheck = {
  id: 'units',
  title: 'Every unit is active and stays so',
  covers: () => true,
  probe: (host, context) => scriptOf('checks/units', { UNITS: declared(context, host).flatMap(unitsIn), PATIENCE: context.patience }),
  run(context) {
    const hosts = context.cluster.hosts.filter((host) => context.seen(host) !== undefined);
    const findings = hosts.flatMap((host) => judge(host, unitsOf(context, host), context));
    const warnings = hosts.flatMap((host) => {
      const { after } = parseUnits(context.seen(host)!);
      return stoppedCompanions(context, host, (name) => after.find(({ id }) => id === name));
    });
    const restarts = hosts.flatMap((host) =>
      parseUnits(context.seen(host)!).after.flatMap(({ id, restarts: n }) => (n > 0 ? [{ host: host.name, unit: id, restarts: n }] : [])),
    );
    const total = hosts.reduce((sum, host) => sum + unitsOf(context, host).length, 0);
    return verdict([...findings, ...warnings], {
      message: `${count(total, 'unit')} on ${count(hosts.length, 'host')}`,
      data: { units: total, restarts },
    });
  },
  quick: (context) => fromStates(context),
};

interface Unit {
  id: string;
  loaded: boolean;
  active: string;
  /** systemd is about to start it. */
  starting: boolean;
  sub: string;
  result: string;
  restarts: number;
}

/** The inverse of the probe. */
function parseUnits(output: string): { before: Unit[]; after: Unit[]; logs: Record<string, string> } {
  const [, before = '', rest = ''] = /^@before\n([\s\S]*?)\n@after\n([\s\S]*)$/.exec(output.trim()) ?? [];
  const [after = '', ...logs] = rest.split(/\n@log /);
  return {
    before: properties(before),
    after: properties(after),
    logs: Object.fromEntries(logs.map((text) => [text.slice(0, text.search(/\n|$/)), text.slice(text.search(/\n|$/) + 1)])),
  };
}

function properties(text: string): Unit[] {
  // Which property comes first is systemd's choice, so a block ends at an empty line.
  return text.split(/\n\n+/).flatMap((block) => {
    const value = Object.fromEntries(
      block.split('\n').map((line) => [line.slice(0, line.indexOf('=')), line.slice(line.indexOf('=') + 1)]),
    );
    if (!value['Id']) return [];
    return [
      {
        id: value['Id'],
        loaded: value['LoadState'] === 'loaded',
        active: value['ActiveState'] ?? 'unknown',
        starting: Number(value['Job'] ?? 0) > 0,
        sub: value['SubState'] ?? '',
        result: value['Result'] ?? '',
        restarts: Number(value['NRestarts'] ?? 0),
      },
    ];
  });
}

function judge(host: Host, names: readonly string[], context: CheckContext): VerifyFinding[] {
  const { before, after, logs } = parseUnits(context.seen(host)!);
  return names.flatMap((name) => {
    const unit = after.find(({ id }) => id === name);
    if (!unit?.loaded) return [failing(host.name, `${name} is not installed`, { hint: 'slipway apply installs it' })];
    const more = unit.restarts - (before.find(({ id }) => id === name)?.restarts ?? unit.restarts);
    const what = state(unit, more);
    if (what === undefined) return [];
    const stopped = unit.active === 'inactive' && unit.result === 'success';
    const log = logs[name] ?? '';
    const lines = stopped ? lastWords(log) : relevantLines(log);
    const evidence = lines.length > 0 ? [`${host.name} ${name}:`, ...lines.map((line) => `  ${line}`)].join('\n') : undefined;
    const hint = stopped
      ? `somebody stopped it: slipway apply starts it again, as does systemctl start ${name}`
      : (hintFor(lines) ?? `journalctl -u ${name} on the host tells more`);
    return [failing(host.name, `${name} ${what}`, { hint, evidence })];
  });
}

/** Beside a unit that is down itself they are not worth a word. */
function stoppedCompanions(
  context: VerifyContext,
  host: Host,
  stateOf: (unit: string) => Pick<UnitState, 'loaded' | 'active' | 'starting'> | undefined,
): VerifyFinding[] {
  return declared(context, host).flatMap(({ declaration: { unit, companions = [] } }) =>
    unit !== undefined && stateOf(unit.name)?.active !== 'active'
      ? []
      : companions.flatMap(({ name, loss }) => {
          const found = stateOf(name);
          return isDown(found) && !found!.starting
            ? [warning(host.name, `${name} is ${found!.active}, so ${loss}`, { hint: 'slipway repair starts it' })]
            : [];
        }),
  );
}

/** What is wrong with a unit, in words after its name; undefined: nothing. `more`: restarts between two looks. */
function state({ active, sub, result, restarts }: Unit, more: number): string | undefined {
  if (active === 'active' && more === 0) return undefined;
  if (active === 'active' || sub === 'auto-restart' || (active === 'activating' && more > 0))
    return `ends again and again (${count(restarts, 'restart')})`;
  if (active === 'activating') return restarts > 0 ? `does not get ready (${count(restarts, 'restart')})` : 'does not get ready';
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
      if (!unit?.loaded) return [failing(host.name, `${name} is not installed`, { hint: 'slipway apply installs it' })];
      if (unit.active === 'active') return [];
      if (name === 'etcd.service' && hasLostData(context, host))
        return [
          failing(host.name, `etcd had data there, and has none`, {
            hint: 'mount their disk: etcd starts then by itself; slipway apply tells more',
          }),
        ];
      if (unit.active === 'activating' && unit.restarts >= LOOP && !hasJustBooted(context, host))
        return [
          failing(host.name, `${name} ends again and again (${count(unit.restarts, 'restart')})`, { hint: 'slipway verify shows its log' }),
        ];
      if (unit.active === 'activating')
        return [
          warning(host.name, `${name} is still starting`, { hint: 'slipway verify waits for it, and tells why if it does not come' }),
        ];
      return [failing(host.name, `${name} is ${unit.active}`, { hint: 'slipway verify shows its log' })];
    }),
  );
  const warnings = context.cluster.hosts.flatMap((host) =>
    stoppedCompanions(context, host, (name) => context.states[host.name]?.units[name]),
  );
  return verdict([...findings, ...warnings], { message: `active on ${count(context.cluster.hosts.length, 'host')}` });
}
