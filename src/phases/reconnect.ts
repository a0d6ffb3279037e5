import { sh } from '../base/quote.ts';
import { list } from '../base/words.ts';
import { componentsOf } from '../components/index.ts';
import { podNetworkOf, runtimeOf } from '../components/provider.ts';
import { isNode } from '../components/topology.ts';
import type { Host } from '../config/cluster.ts';
import type { Phase } from '../engine/phase.ts';
import { stepId, type Desired, type StepId } from '../engine/step.ts';
import { missingDaemonFiles } from '../view/daemon-files.ts';
import { plannedHosts, stateOf, type Context } from './context/context.ts';
import { untilRunning } from './rollout/turn.ts';
import { installOn } from './steps/install.ts';
import { recreatedStep } from './steps/step-ids.ts';

/** Used only by repair. These restarts are not a rolling update, and pods keep running through them. */
export const reconnect: Phase<Context> = {
  id: 'reconnect',
  title: 'Reconnect nodes and pods',
  summary:
    'Restarts the container runtime and the pod network where something that they create at startup is missing, and reconnects running pods.',
  plan(context) {
    const steps = plannedHosts(context)
      .filter(isNode)
      .flatMap((host) => [
        ...restartToRecreate(context, host, { daemon: runtimeOf(context).daemon, lost: lostByRuntime(context, host) }),
        ...(podNetworkOf(context).reconnect?.(context, host) ?? []),
      ]);
    // A separate lane, because steps in the other lanes may be waiting for a working node.
    return steps.map((step) => ({ ...step, drift: true, lane: 'reloads' }));
  },
};

/** The lost files that require a runtime restart. The runtime watches the CNI directory that existed at its start, even if it was moved. */
export function lostByRuntime(context: Context, host: Host): string[] {
  const { unit, socket } = runtimeOf(context).on(context.cluster, context.facts[host.name]!);
  if (unit === undefined) return [];
  return [...missingDaemonFiles(stateOf(context, host), unit, [socket]), ...(podNetworkOf(context).lostCniFiles?.(context, host) ?? [])];
}

interface Restart {
  /** The name of a component. */
  daemon: string | undefined;
  lost: readonly string[];
  after?: readonly StepId[];
}

/** Restarts a daemon that has lost something which it creates only at startup, and waits for it. */
export function restartToRecreate(context: Context, host: Host, { daemon, lost, after = [] }: Restart): Desired[] {
  if (lost.length === 0) return [];
  const component = componentsOf(context).find(({ name }) => name === daemon)!;
  const { inputs, start } = installOn(context, host, component)[0]!;
  const { name } = start!.action;
  const id = stepId(host.name, component.name, 'remake');
  return [
    {
      id,
      host: host.name,
      summary: `restart ${name}, which has lost ${list(lost)}`,
      action: { kind: 'script', script: sh`systemctl restart --no-block ${name}` },
      after: [...inputs.map((input) => input.id), start!.id, ...after],
    },
    {
      id: recreatedStep(host, component),
      host: host.name,
      summary: `wait until ${name} is up`,
      action: untilRunning(context, name),
      onlyIfAny: [id],
    },
  ];
}
