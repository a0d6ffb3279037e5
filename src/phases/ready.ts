import { sh } from '../base/quote.ts';
import { declarations, type Declared } from '../components/declare.ts';
import { kubeApiserver } from '../components/kube-apiserver.ts';
import { controlPlanes } from '../components/topology.ts';
import type { Phase } from '../engine/phase.ts';
import type { Desired } from '../engine/step.ts';
import { plannedHosts, type Context } from './context/context.ts';
import { delivery } from './deliver-artifacts.ts';
import { rolloutArtifacts, nodeGate } from './rollout/node-gate.ts';
import { nodesFirst } from './rollout/turn.ts';
import { readyStep, expiredRestartStep, unitStep } from './steps/step-ids.ts';

/** The restart limit for all units together. It is high because a unit that waits for a dependency may exit every few seconds. */
const RESTARTS = 100;

export const ready: Phase<Context> = {
  id: 'ready',
  title: 'Wait until all units are up',
  summary: 'Waits on every host until the started units are ready; shows the log of a unit that is not.',
  plan: (context) =>
    plannedHosts(context).flatMap((host): Desired[] => {
      const isWaitedFor = ({ component }: Declared): boolean => !nodesFirst(context) || component.rollout !== 'one-by-one';
      const started = declarations(context, host).filter((declared) => declared.declaration.unit && isWaitedFor(declared));
      const units = started.map(({ declaration }) => declaration.unit!.name);
      const brought = rolloutArtifacts(context, host).map((name) => delivery(context, host, name));
      return [
        ...brought,
        {
          id: readyStep(host),
          host: host.name,
          summary: 'wait until its units are up',
          action: {
            kind: 'wait',
            condition: allActive(units),
            timeoutSeconds: context.cluster.rollout.timeoutSeconds,
            units,
            restarts: RESTARTS,
            followsStarts: true,
          },
          needs: [...started.map(({ component }) => unitStep(host, component)), ...brought.map(({ id }) => id)],
          // No unit here becomes ready without an API server, so the wait is skipped if that fails to start.
          after: (nodesFirst(context) ? [] : controlPlanes(context.cluster)).map((server) => unitStep(server, kubeApiserver)),
          onlyIfAny: [
            ...started.map(({ component }) => unitStep(host, component)),
            expiredRestartStep(host, 'servers'),
            expiredRestartStep(host, 'node'),
          ],
          ...nodeGate(context, host),
        },
      ];
    }),
};

/** Fails and prints the units that are not active. `systemctl is-active` alone exits with 0 if any one unit is active (systemctl(1)). */
const allActive = (units: readonly string[]): string => `set -- ${sh`${units}`}
s_code=0
for s_a in $(systemctl is-active "$@"); do [ "$s_a" = active ] || { echo "$1 is $s_a"; s_code=1; }; shift; done
[ $# = 0 ] && exit $s_code`;
