import { sh } from '../../base/quote.ts';
import { loadUnits } from '../../components/systemd.ts';
import { staysDown } from '../../engine/state.ts';
import { stepId, type Desired } from '../../engine/step.ts';
import { stateOf, type Context } from '../context/context.ts';
import type { Installation } from '../steps/install.ts';
import { serves } from './turn.ts';

/** A timer cannot start until systemd has loaded the service of the same name (systemd.timer(5), Unit=). */
const withTriggered = (name: string): string[] => (name.endsWith('.timer') ? [name, name.replace(/timer$/, 'service')] : [name]);

/** Starts stopped companion units, which systemd starts only together with the component's unit. */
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
      // After the host's rolling update, because a companion that is bound to its daemon would start the daemon while it should be down.
      lane: 'rollout',
      // The daemon's step reloads its unit first: a companion cannot start while the unit it is bound to is masked or has no file.
      after: [...inputs, start].map(({ id }) => id),
      action: { kind: 'script', script: `${loadUnits(...withTriggered(name))}\n${sh`systemctl start --no-block ${name}`}` },
    }));
}
