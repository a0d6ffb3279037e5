import { quote, type Shell } from '../../base/quote.ts';
import { KUBECTL } from '../../components/topology.ts';
import { untilDone } from '../steps/manifests.ts';

type Field = 'volumesInUse' | 'volumesAttached';

/** Sets `s_volumes` to what the status of a node lists in this field; fails where the API does not say. */
const list = (node: string, field: Field): Shell =>
  `s_volumes=$(${KUBECTL} get node ${quote(node)} --ignore-not-found --request-timeout=10s -o jsonpath=${quote(`{.status.${field}}`)})`;

/** Waits until it lists none. Not for ever, and not to fail: a pod of a DaemonSet keeps its own, and Kubernetes takes any from a node that is gone, six minutes later. */
const released = (node: string, field: Field): Shell => `(${untilDone(`{ ${list(node, field)} && [ -z "$s_volumes" ]; }`, 60)}) || :`;

/** A drain ends when pods are gone; their kubelet gives up their volumes after that, and tells of it some seconds later. */
export const awaitUnmounted = (node: string): Shell => released(node, 'volumesInUse');

/** Deletes what the API has of pods on a node that runs none any more. */
export const deletePods = (node: string): Shell =>
  `${KUBECTL} delete pods -A --field-selector=${quote(`spec.nodeName=${node}`)} --force --grace-period=0 --wait=false 2>&1`;

/**
 * Has the volumes detached that a node without a kubelet still has, so that they can follow their pods. Once it is deleted nobody can say that it is out of service.
 *
 * @see https://kubernetes.io/docs/concepts/cluster-administration/node-shutdown/#non-graceful-node-shutdown
 */
export const detachVolumes = (node: string): Shell => `${list(node, 'volumesAttached')}
if [ -n "$s_volumes" ]; then
  ${KUBECTL} taint --overwrite node ${quote(node)} node.kubernetes.io/out-of-service=removed:NoExecute
  ${deletePods(node)}
  ${released(node, 'volumesAttached')}
fi`;
