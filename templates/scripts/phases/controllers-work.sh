# A function `s_controllers_work SECONDS`: succeeds when some controller manager takes note of a new object, a ReplicaSet without pods. A process that answers says nothing
# of that: it makes its controllers, and reads their files and flags, only once it leads; and none of them sees an object before all are made
# (kubernetes, Run in cmd/kube-controller-manager/app/controllermanager.go).
#
# KUBECTL is the command; WORKED is a file that says that they did so before a change.

s_api() { $KUBECTL --namespace=kube-system "$@"; }
s_controllers_work() {
  s_api replace --force --validate=false --request-timeout=10s -f - >/dev/null <<'END' || return
{ "apiVersion": "apps/v1", "kind": "ReplicaSet", "metadata": { "name": "slipway-gate" },
  "spec": { "replicas": 0, "selector": { "matchLabels": { "slipway.dev/gate": "controllers" } },
    "template": { "metadata": { "labels": { "slipway.dev/gate": "controllers" } }, "spec": { "containers": [{ "name": "none", "image": "none" }] } } } }
END
  s_api wait replicaset/slipway-gate '--for=jsonpath={.status.observedGeneration}=1' --timeout="$1s" >/dev/null && s_seen=yes || s_seen=no
  s_api delete replicaset/slipway-gate --wait=false --request-timeout=10s >/dev/null || :
  [ $s_seen = yes ]
}

# Before a change, and after it: what did not work before is not asked for. After restarts of its API server, a leader may watch nothing for up to a minute
# (client-go, the backoff of tools/cache/reflector.go).
s_note_controllers() { ! s_controllers_work 70 || : >"$WORKED"; }
s_controllers_as_before() {
  [ ! -e "$WORKED" ] || s_controllers_work 5 || { echo 'kube-controller-manager.service is running, but the controllers have stopped working'; exit 1; }
}
