# Tries, as dry runs, the two writes that a cluster cannot run without, each as the component that makes it. Prints `accepted`; or `refused RESOURCE ERROR`
# for each that still fails after PATIENCE seconds, and then the webhook configurations as JSON. NODE is this host's name.

s_try() {
  s_resource=$1; shift
  s_error=$($KUBECTL patch "$@" --type=merge -p '{}' --dry-run=server --request-timeout=4s 2>&1) && return
  case $s_error in *'(NotFound)'*) return ;; esac
  printf 'refused %s %s\n' "$s_resource" "$(printf %s "$s_error" | tr '\n' ' ' | cut -c 1-600)"
}
s_try_both() {
  s_try leases lease kube-controller-manager -n kube-system --as=system:kube-controller-manager &
  s_try nodes/status node "$NODE" --subresource=status --as="system:node:$NODE" --as-group=system:nodes
  wait
}
s_end=$(($(date +%s) + $PATIENCE))
while s_refused=$(s_try_both); [ -n "$s_refused" ] && [ "$(date +%s)" -lt "$s_end" ]; do sleep 1; done
[ -n "$s_refused" ] || { echo accepted; exit 0; }
printf '%s\n@configurations\n' "$s_refused"
$KUBECTL get validatingwebhookconfigurations,mutatingwebhookconfigurations -o json --request-timeout=4s 2>/dev/null
