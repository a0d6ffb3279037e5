# Starts one pod with a new configuration before any running pod can get it, and fails with the pod's log if the pod exits. OBJECTS is a List of the pod and
# its ConfigMaps, which have the label LABEL in NAMESPACE; POD is the pod's name.
#
# A pod that neither exits nor becomes ready within PATIENCE seconds proves nothing about its configuration: the cluster may need this very change.

s_kubectl() { $KUBECTL -n "$NAMESPACE" --request-timeout=10s "$@"; }
s_clear() { s_kubectl delete pods,configmaps -l "$LABEL" --grace-period=0 --force >/dev/null 2>&1 </dev/null || :; }
s_clear
s_state=
if printf %s "$OBJECTS" | s_kubectl create --validate=false -f - >/dev/null; then
  s_until=$(($(cut -d. -f1 /proc/uptime) + $PATIENCE))
  while [ "$(cut -d. -f1 /proc/uptime)" -lt "$s_until" ]; do
    s_state=$(s_kubectl get pod "$POD" -o 'jsonpath={range .status.containerStatuses[*]}ready={.ready} exit={.state.terminated.exitCode}{end}' </dev/null) || :
    case $s_state in ready=true* | *exit=[0-9]*) break ;; esac
    sleep 0.5
  done
fi
case $s_state in *exit=[0-9]*)
  s_kubectl logs "$POD" --tail=10 </dev/null || :
  s_clear
  echo 'A test pod exited with the new configuration, so it was not applied. The running pods are unchanged.'
  exit 1
esac
s_clear
