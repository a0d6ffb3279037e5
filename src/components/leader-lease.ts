import { KUBECTL } from './topology.ts';

/**
 * Shell text that releases this host's leader lease before the component restarts. The process that held it is certainly gone, and
 * there would be no leader for the 15 s that the lease takes to expire. A lease held by another host is left alone. A component
 * that has not run since boot, and is not being started by the boot, cannot hold the lease and skips the request, because all nodes
 * of a new cluster wait for it.
 * @see https://pkg.go.dev/k8s.io/client-go/tools/leaderelection (ReleaseOnCancel does the same on a clean shutdown)
 */
export function giveLeaseBack(component: 'kube-controller-manager' | 'kube-scheduler'): string {
  const lease = `/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/${component}` as const;
  return `[ "$(systemctl show -P ActiveEnterTimestampMonotonic ${component})" != 0 ] || case $(systemctl is-system-running) in running | degraded) exit 0 ;; esac
s_l=$(${KUBECTL} get --raw ${lease}) || exit 0
case $s_l in *'"holderIdentity":"'"$(uname -n)"_*) printf %s "$s_l" | sed 's/"holderIdentity":"[^"]*"/"holderIdentity":""/' | ${KUBECTL} replace --raw ${lease} -f - ;; esac`;
}
