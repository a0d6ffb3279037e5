import { kubelet as component } from '../components/kubelet.ts';
import type { Phase } from '../engine/phase.ts';
import { waiting } from '../engine/step.ts';
import { startedWithApi } from './steps/api-clients.ts';
import type { Context } from './context/context.ts';
import { PAUSE } from './deliver-artifacts.ts';
import { isNewNode } from './network.ts';
import { install, type Installation } from './steps/install.ts';
import { rolledOut } from './rollout/index.ts';
import { onceImported } from './runtime.ts';

export const kubelet: Phase<Context> = {
  id: 'kubelet',
  title: 'Kubelet',
  summary: 'Starts the kubelet, which registers the node; running kubelets are updated in batches.',
  plan(context) {
    // DaemonSets have their pods on a new node as soon as it is registered.
    const installations = install(context, component)
      .map(onceImported(context, [PAUSE]))
      .map(besideTheNetwork(context));
    return startedWithApi(context, installations).flatMap(rolledOut(context));
  },
};

/** Its first start waits for the API, in the lane of the endpoint that it gets there by: what the network needs is written meanwhile, and not when all wait for that. */
function besideTheNetwork(context: Context): (installation: Installation) => Installation {
  return (installation) => {
    const { host, inputs, start } = installation;
    if (start === undefined || !isNewNode(context, host)) return installation;
    return { ...installation, start: { ...waiting(start, { needs: [inputs.at(-1)!.id] }), lane: 'packages' } };
  };
}
