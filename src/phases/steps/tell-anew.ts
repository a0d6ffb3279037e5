import type { Shell } from '../../base/quote.ts';
import { scriptOf } from '../../base/scripts.ts';
import { toldFiles } from '../../components/kube-apiserver.ts';
import { KUBECTL } from '../../components/topology.ts';
import type { Cluster, Host } from '../../config/cluster.ts';
import type { Desired, StepId } from '../../engine/step.ts';
import { untilDone } from './manifests.ts';

/** Seconds. An API server whose watch of a file has failed reads it again after a minute (apiserver, dynamiccertificates/dynamic_cafile_content.go). */
const RELOADING = 120;

/**
 * Shell text that takes former authorities from the ConfigMap that tells extension API servers whom to believe: API servers add to what it has, and write it anew
 * when it is gone (kubernetes, pkg/controlplane/controller/clusterauthenticationtrust).
 */
export function tellAnew(cluster: Cluster): Shell {
  const TOLD = toldFiles(cluster).map(({ name, value }) => `${name}=${value}`);
  return `${scriptOf('phases/tell-anew', { KUBECTL, TOLD })}${untilDone('s_tell', RELOADING)}`;
}

export const tellingStep = (cluster: Cluster, observer: Host, order: { id: StepId; after: readonly StepId[] }): Desired => ({
  ...order,
  host: observer.name,
  summary: 'republish the trusted CAs for extension API servers',
  action: { kind: 'script', script: tellAnew(cluster), timeoutSeconds: RELOADING },
  lane: 'api',
});
