import { sh } from '../../base/quote.ts';
import { loadUnits } from '../../components/systemd.ts';
import { staysDown } from '../../engine/state.ts';
import { stepId, type Desired } from '../../engine/step.ts';
import { stateOf, type Context } from '../context/context.ts';
import type { Installation } from '../steps/install.ts';
import { serves } from './turn.ts';

/** A timer does not start before systemd has read its service, which has its name (systemd.timer(5), Unit=). */
const withTriggered = (name: string): string[] => (name.endsWith('.timer') ? [name, name.replace(/timer$/, 'service')] : [name]);

/** systemd starts them whenever it starts the component's unit, and not in between. */
export function stoppedCompanions(context: Context, { host, component, inputs, start, companions }: Installation): Desired[] {
  if (start === undefined || !serves(context, host, start.action.name)) return [];
  const { units } = stateOf(context, host);
  return companions
    .filter(({ name }) => staysDown(units[name]))
    .map(({ name }) => ({
      id: stepId(host.name, component.name, `companion/${name}`),
      host: host.name,
      summary: `start ${name}, which is ${units[name]!.active}`,
      drift: true,
      // Behind the host's turn: one that is bound to its daemon would start that while it is to be down.
      lane: 'rollout',
      // The daemon's own step has systemd read that again: nothing starts that is bound to a unit which is masked, or whose file was gone.
      after: [...inputs, start].map(({ id }) => id),
      action: { kind: 'script', script: `${loadUnits(...withTriggered(name))}\n${sh`systemctl start --no-block ${name}`}` },
    }));
}
