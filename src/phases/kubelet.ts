import { containerdPlace } from '../components/containerd.ts';
import { kubelet as component } from '../components/kubelet.ts';
import type { Phase } from '../engine/phase.ts';
import { waiting } from '../engine/step.ts';
import { startedWithApi } from './steps/api-clients.ts';
import type { Context } from './context/context.ts';
import { PAUSE } from './deliver-artifacts.ts';
import { isNewNode } from './network.ts';
import { install, type Installation } from './steps/install.ts';
import { rolledOut } from './rollout/index.ts';
import { hasUnit } from './rollout/turn.ts';
import { awaitedImages } from './runtime.ts';

export const kubelet: Phase<Context> = {
  id: 'kubelet',
  title: 'Kubelet',
  summary: 'Starts the kubelet, which registers the node; batch by batch where it serves already.',
  plan: (context) =>
    startedWithApi(context, install(context, component).map(oncePodsCanBegin(context)).map(besideTheNetwork(context))).flatMap(
      rolledOut(context),
    ),
};

/** DaemonSets have their pods on a new node as soon as it is registered. Where the runtime is there already, it may have to share its turn with the kubelet. */
function oncePodsCanBegin(context: Context): (installation: Installation) => Installation {
  return (installation) => {
    const { host, start } = installation;
    if (start === undefined || hasUnit(context, host, containerdPlace(context.facts[host.name]!).unit)) return installation;
    return { ...installation, start: waiting(start, { after: awaitedImages(context, [host], [PAUSE]) }) };
  };
}

/** Its first start waits for the API, in the lane of the endpoint that it gets there by: what the network needs is written meanwhile, and not when all wait for that. */
function besideTheNetwork(context: Context): (installation: Installation) => Installation {
  return (installation) => {
    const { host, inputs, start } = installation;
    if (start === undefined || !isNewNode(context, host)) return installation;
    return { ...installation, start: { ...waiting(start, { needs: [inputs.at(-1)!.id] }), lane: 'packages' } };
  };
}
