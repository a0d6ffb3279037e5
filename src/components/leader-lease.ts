import { KUBECTL } from './topology.ts';

/**
 * Shell text that gives back the lease by which a component of this host led, before it starts again: the process that held it is gone for certain, and
 * until the lease lapses, which takes 15 s, nobody would lead. Somebody else's lease stays his. What has not run since the last boot, and
 * is not started by it either, has led nobody: it does not ask, as all nodes of a new cluster wait for it.
 *
 * @see https://pkg.go.dev/k8s.io/client-go/tools/leaderelection (ReleaseOnCancel does the same for a process that ends in order)
 */
export function giveLeaseBack(component: 'kube-controller-manager' | 'kube-scheduler'): string {
  const lease = `/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/${component}` as const;
  return `[ "$(systemctl show -P ActiveEnterTimestampMonotonic ${component})" != 0 ] || case $(systemctl is-system-running) in running | degraded) exit 0 ;; esac
s_l=$(${KUBECTL} get --raw ${lease}) || exit 0
case $s_l in *'"holderIdentity":"'"$(uname -n)"_*) printf %s "$s_l" | sed 's/"holderIdentity":"[^"]*"/"holderIdentity":""/' | ${KUBECTL} replace --raw ${lease} -f - ;; esac`;
}
