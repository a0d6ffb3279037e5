import { groupBy } from '../../base/group.ts';
import type { Step } from '../../engine/step.ts';

/** Reasons that say no more than that the step is planned. */
const plain = ['new', 'missing', 'not done', 'to be done', 'to be seen'];

/** A step's summary, with its reason if that adds information. */
export const reasoned = (summary: string, reason: string): string => (plain.includes(reason) ? summary : `${summary} (${reason})`);

/** The host and component that a step belongs to: `cp-1/kubelet`. */
export const ownerOf = ({ id }: Step): string => id.split('/').slice(0, 2).join('/');

/** Why each step is planned, in the user's terms: `1.36.3 -> 1.36.1`, `new settings`. */
export function reasonsAmong(steps: readonly Step[]): (step: Step) => string {
  const beside = groupBy(steps, ownerOf);
  return (step) => {
    const own = versionChange(step);
    if (own !== undefined) return own.change;
    if (step.action.kind !== 'unit' || step.reason !== 'runs with other settings') return step.reason;
    const inputs = beside.get(ownerOf(step))!;
    const version = inputs.map(versionChange).find((change) => change !== undefined);
    if (version !== undefined)
      return step.action.name.endsWith(`${version.artifact}.service`) ? version.change : `${version.artifact} ${version.change}`;
    const certificates = inputs.filter(({ action }) => action.kind === 'file' && 'ref' in action.content);
    const others = inputs.filter(({ action, id }) => action.kind === 'file' && !certificates.some((one) => one.id === id));
    return certificates.length > 0 && others.length < 2 ? 'new certificate' : 'new settings';
  };
}

/** The old and new version, if the step points a link at another version of a binary. */
export function versionChange({ action, reason }: Step): { artifact: string; change: string } | undefined {
  if (action.kind !== 'link') return undefined;
  const [before, after] = [reason, action.target].map((text) => /\.\.\/([\w.-]+)\/(\d[\w.+-]*)\//.exec(text));
  if (!before || !after || before[1] !== after[1] || before[2] === after[2]) return undefined;
  return { artifact: after[1]!, change: `${before[2]} -> ${after[2]}` };
}
