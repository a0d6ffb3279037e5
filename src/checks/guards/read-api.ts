import { SlipwayError } from '../../base/errors.ts';
import { kubeOn, type Kube } from '../../kube/client.ts';
import { isKubeError } from '../../kube/errors.ts';
import type { Runner } from '../../remote/runner.ts';
import { respondingControlPlanes } from '../../view/nodes.ts';
import type { Observed } from '../../view/observed.ts';

interface Connections {
  runner(host: string): Promise<Runner>;
  stop?: AbortSignal;
}

/**
 * Reads the API for a guard, through the first control plane that responded. Throws NO_CONTROL_PLANE and ANSWER_INVALID (refused): nothing
 * has changed yet.
 */
export async function readApi<T>(observed: Observed, open: Connections, read: (kube: Kube) => Promise<T>): Promise<T> {
  const [host] = respondingControlPlanes(observed);
  if (host === undefined) throw refusal('the Kubernetes API does not respond on any control plane');
  try {
    return await read(kubeOn(await open.runner(host.name), open.stop));
  } catch (error) {
    throw isKubeError(error) ? refusal(error.message, error) : error;
  }
}

const refusal = (message: string, cause?: SlipwayError): SlipwayError =>
  new SlipwayError(message, {
    code: 'NO_CONTROL_PLANE',
    category: 'refused',
    where: cause?.where ?? {},
    evidence: cause?.evidence,
    hint: 'check the control plane with slipway status, then run the command again',
  });
