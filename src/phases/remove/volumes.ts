import { quote, type Shell } from '../../base/quote.ts';
import { scriptOf } from '../../base/scripts.ts';
import { KUBECTL } from '../../components/topology.ts';

const functions = (node: string): Shell => scriptOf('phases/volumes', { KUBECTL, NODE: node });

/** A drain ends when pods are gone; their kubelet gives up their volumes after that, and tells of it some seconds later. */
export const awaitUnmounted = (node: string): Shell => `${functions(node)}s_released volumesInUse`;

/** Deletes what the API has of pods on a node that runs none any more. */
export const deletePods = (node: string): Shell =>
  `${KUBECTL} delete pods -A --field-selector=${quote(`spec.nodeName=${node}`)} --force --grace-period=0 --wait=false 2>&1`;

/**
 * Has the volumes detached that a node without a kubelet still has, so that they can follow their pods. Once it is deleted nobody can say that it is out of service.
 *
 * @see https://kubernetes.io/docs/concepts/cluster-administration/node-shutdown/#non-graceful-node-shutdown
 */
export const detachVolumes = (node: string): Shell => `${functions(node)}if s_volumes volumesAttached; then
  ${KUBECTL} taint --overwrite node "$NODE" node.kubernetes.io/out-of-service=removed:NoExecute
  ${deletePods(node)}
  s_released volumesAttached
fi`;
