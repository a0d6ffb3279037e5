import { groupBy } from '../../base/group.ts';
import type { Step } from '../../engine/step.ts';

/** Reasons that say no more than that the step is planned. */
const plain = ['new', 'missing', 'not done', 'to be done', 'to be seen'];

/** A step's summary, with its reason if that adds information. */
export const reasoned = (summary: string, reason: string): string => (plain.includes(reason) ? summary : `${summary} (${reason})`);

/** Why each step is planned, in the user's terms: `1.36.3 -> 1.36.1`, `new settings`. */
export function reasonsAmong(steps: readonly Step[]): (step: Step) => string {
  const component = ({ id }: Step): string => id.split('/').slice(0, 2).join('/');
  const beside = groupBy(steps, component);
  return (step) => {
    const own = versionChange(step);
    if (own !== undefined) return own;
    if (step.action.kind !== 'unit' || step.reason !== 'runs with other settings') return step.reason;
    const inputs = beside.get(component(step))!;
    const version = inputs.map(versionChange).find((change) => change !== undefined);
    if (version !== undefined) return version;
    const certificates = inputs.filter(({ action }) => action.kind === 'file' && 'ref' in action.content);
    const others = inputs.filter(({ action, id }) => action.kind === 'file' && !certificates.some((one) => one.id === id));
    return certificates.length > 0 && others.length < 2 ? 'new certificate' : 'new settings';
  };
}

/** The old and new version, if the step points a link at another version of a binary. */
function versionChange({ action, reason }: Step): string | undefined {
  if (action.kind !== 'link') return undefined;
  const [before, after] = [reason, action.target].map((text) => /\.\.\/([\w.-]+)\/(\d[\w.+-]*)\//.exec(text));
  return before && after && before[1] === after[1] && before[2] !== after[2] ? `${before[2]} -> ${after[2]}` : undefined;
}
