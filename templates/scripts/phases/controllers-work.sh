# `s_controllers_work SECONDS` succeeds when a controller manager observes a new ReplicaSet with no pods. A responding process does not
# prove this: it creates its controllers, and reads their files and flags, only after it becomes leader, and no controller sees an object
# until all are created (kubernetes, Run in cmd/kube-controller-manager/app/controllermanager.go).
#
# KUBECTL is the kubectl command. WORKED is a marker file that records that the controllers worked before a change.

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

# Run before and after a change: the controllers must work afterwards only if they did before. After its API server restarts, a leader may
# not watch anything for up to a minute (client-go, the backoff in tools/cache/reflector.go).
s_note_controllers() { ! s_controllers_work 70 || : >"$WORKED"; }
s_controllers_as_before() {
  [ ! -e "$WORKED" ] || s_controllers_work 5 || { echo 'kube-controller-manager.service is running, but the controllers have stopped working'; exit 1; }
}
