import { groupBy } from '../../base/group.ts';
import { FEW, list, several } from '../../base/words.ts';
import { hostsOf, type Plan } from '../../engine/plan.ts';
import { OPERATOR } from '../../engine/step.ts';
import { componentOf, KINDS, type Change } from './plan-changes.ts';

/** The changes that exactly these hosts have in common. */
export interface HostGroup {
  hosts: string[];
  changes: Pick<Change, 'kind' | 'text'>[];
}

/** Lists each change once, sorted by kind. The operator's machine comes first, then the groups from largest to smallest. */
export function hostGroups(plan: Plan, changes: readonly Change[]): HostGroup[] {
  const hosts = hostsOf(plan);
  const order = new Map([OPERATOR, ...hosts].map((host, i) => [host, i]));
  const names = new Set([...hosts, ...plan.steps.flatMap(({ concerns }) => concerns ?? [])]);
  const kinds = Object.keys(KINDS);
  const distinct = [...groupBy(folded(changes, names), ({ text }) => text)]
    .map(([text, same]) => ({
      kind: same[0]!.kind,
      text,
      hosts: [...new Set(same.map(({ step }) => step.host))].sort((a, b) => order.get(a)! - order.get(b)!),
    }))
    .sort((a, b) => kinds.indexOf(a.kind) - kinds.indexOf(b.kind));
  const isLocal = (group: HostGroup): number => Number(group.hosts[0] === OPERATOR);
  return [...groupBy(distinct, (change) => change.hosts.join()).values()]
    .map((same): HostGroup => ({ hosts: same[0]!.hosts, changes: same }))
    .sort((a, b) => isLocal(b) - isLocal(a) || b.hosts.length - a.hosts.length);
}

/** Gives one text to many changes that differ only in the host that they name: `uncordon 300 hosts (w-1, ...)`. */
function folded(changes: readonly Change[], hosts: ReadonlySet<string>): Change[] {
  const parsed = changes.map((change) => {
    const words = change.text.split(/([\w.-]+)/);
    const at = words.findIndex((word) => hosts.has(word));
    return { change, host: words[at], around: at < 0 ? [change.text] : [words.slice(0, at).join(''), words.slice(at + 1).join('')] };
  });
  return [...groupBy(parsed, ({ around }) => around.join('\0')).values()].flatMap((similar) => {
    const named = [...new Set(similar.flatMap(({ host }) => host ?? []))];
    return similar.map(({ change, around }) => (named.length > FEW ? { ...change, text: around.join(several(named)) } : change));
  });
}

/** `2 to add, 3 to change, 0 to delete; restarts kubelet`. A change counts once for each host. */
export function totalsText({ steps }: Plan, changes: readonly Change[]): string {
  // A removal that itemizes what it deletes is counted by those items.
  const counted = changes.filter(({ kind, step }) => kind !== 'remove' || step.deletes === undefined);
  const total = (effect: (typeof KINDS)[Change['kind']]): number => counted.filter(({ kind }) => KINDS[kind] === effect).length;
  const deletions = steps.flatMap(({ deletes = [] }) => deletes).length;
  const restarts = restarted(changes);
  const totals = `${total('add')} to add, ${total('change')} to change, ${total('delete') + deletions} to delete`;
  return restarts.length === 0 ? totals : `${totals}; restarts ${list(restarts)}`;
}

function restarted(changes: readonly Change[]): string[] {
  const units = changes.flatMap(({ kind, step: { action } }) =>
    kind === 'restart' && action.kind === 'unit' ? [action.name, ...(action.clients ?? [])] : [],
  );
  // What a script restarts is known only from its description.
  const byScript = changes.some(({ kind, step }) => kind === 'run' && /\brestart\b/.test(step.summary));
  return [...new Set(units.map(componentOf)), ...(byScript ? ['the services listed above'] : [])];
}
