# `s_volumes FIELD` tells whether the status of NODE lists volumes in this field, and `s_released FIELD` waits until it lists none. Not for ever, and not to fail:
# a pod of a DaemonSet keeps its own, and Kubernetes takes any from a node that is gone, six minutes later.

s_volumes() { [ -n "$($KUBECTL get node "$NODE" --ignore-not-found --request-timeout=10s -o jsonpath="{.status.$1}")" ]; }
s_released() {
  s_until=$(($(cut -d. -f1 /proc/uptime) + 60))
  while s_volumes "$1" && [ "$(cut -d. -f1 /proc/uptime)" -lt "$s_until" ]; do sleep 1; done
}
