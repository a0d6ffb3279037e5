import { kubelet as component } from '../components/kubelet.ts';
import type { Phase } from '../engine/phase.ts';
import { waiting } from '../engine/step.ts';
import { startedWithApi } from './steps/api-clients.ts';
import type { Context } from './context/context.ts';
import { PAUSE } from './deliver-artifacts.ts';
import { isNewNode } from './network.ts';
import { install, type Installation } from './steps/install.ts';
import { rolledOut } from './rollout/index.ts';
import { afterImageImports } from './runtime.ts';

export const kubelet: Phase<Context> = {
  id: 'kubelet',
  title: 'Kubelet',
  summary: 'Starts the kubelet, which registers the node; running kubelets are updated in batches.',
  plan(context) {
    // DaemonSet pods start as soon as a new node registers, so the sandbox image must already be imported.
    const installations = install(context, component)
      .map(afterImageImports(context, [PAUSE]))
      .map(inEndpointLane(context));
    return startedWithApi(context, installations).flatMap(rolledOut(context));
  },
};

/**
 * A new kubelet's first start waits for the API, so it moves to the lane of the API endpoint. The pod network's files are then written
 * during that wait instead of after it.
 */
function inEndpointLane(context: Context): (installation: Installation) => Installation {
  return (installation) => {
    const { host, inputs, start } = installation;
    if (start === undefined || !isNewNode(context, host)) return installation;
    return { ...installation, start: { ...waiting(start, { needs: [inputs.at(-1)!.id] }), lane: 'packages' } };
  };
}
