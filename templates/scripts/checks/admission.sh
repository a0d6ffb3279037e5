# Dry-runs the two writes that a cluster cannot run without, each impersonating the component that makes it. Prints `accepted`, or
# `refused RESOURCE ERROR` for each write that still fails after PATIENCE seconds, followed by the webhook configurations as JSON. NODE is
# this host's name.

# The object is read as the administrator and written back unchanged. kubectl patch cannot do this: the controller manager may not patch its
# lease, and a node may not get nodes/status.
s_try() {
  s_resource=$1 s_path=$2; shift 2
  s_said=$($KUBECTL get --raw "$s_path" --request-timeout=4s 2>&1) &&
    s_said=$(printf %s "$s_said" | $KUBECTL replace --raw "$s_path?dryRun=All" -f - "$@" --request-timeout=4s 2>&1) && return
  # A conflict means that the component has just updated the object itself.
  case $s_said in *'(NotFound)'* | *'(Conflict)'*) return ;; esac
  printf 'refused %s %s\n' "$s_resource" "$(printf %s "$s_said" | tr '\n' ' ' | cut -c 1-600)"
}
s_try_both() {
  s_try leases /apis/coordination.k8s.io/v1/namespaces/kube-system/leases/kube-controller-manager --as=system:kube-controller-manager &
  s_try nodes/status "/api/v1/nodes/$NODE/status" --as="system:node:$NODE" --as-group=system:nodes
  wait
}
s_end=$(($(date +%s) + $PATIENCE))
while s_refused=$(s_try_both); [ -n "$s_refused" ] && [ "$(date +%s)" -lt "$s_end" ]; do sleep 1; done
[ -n "$s_refused" ] || { echo accepted; exit 0; }
printf '%s\n@configurations\n' "$s_refused"
$KUBECTL get validatingwebhookconfigurations,mutatingwebhookconfigurations -o json --request-timeout=4s 2>/dev/null
