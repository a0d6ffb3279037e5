# `s_starts_pod` succeeds when the runtime at SOCKET can start a sandbox in the pod network, as it would for the kubelet. Running pods do
# not prove this: they outlive an unreachable runtime, and no longer need runc or the CNI plugins. The kubelet cleans up a leftover sandbox
# that it does not know.

# crictl's default timeout of two seconds is too short for a slow node to start a pod.
s_cri() { CRI_CONFIG_FILE=/dev/null timeout 30 "$CRICTL" --timeout=30s --runtime-endpoint="unix://$SOCKET" --image-endpoint="unix://$SOCKET" "$@"; }
s_starts_pod() {
  s_cri version >/dev/null || return
  # A new version of the pause image is imported only after the runtime has been updated.
  s_cri inspecti "$PAUSE" >/dev/null 2>&1 || return 0
  s_sandbox=$(printf '{ "metadata": { "name": "slipway-gate", "namespace": "kube-system", "uid": "%s" }, "linux": { "cgroup_parent": "%s" } }' \
    "$(cat /proc/sys/kernel/random/uuid)" "$CGROUP" | s_cri runp /dev/stdin) || return
  s_cri rmp --force "$s_sandbox" >/dev/null 2>&1 || :
}

# Run before a change, and after it following node-as-before.sh. The test must pass only if it did before, as recorded in the file BEFORE.
s_note_runtime() { ! s_starts_pod 2>/dev/null || echo 'well runtime' >>"$BEFORE"; }
s_runtime_as_before() {
  grep -qx 'well runtime' "$BEFORE" || return 0
  s_said=$(s_starts_pod 2>&1) || s_not_yet "it could start a pod before, and cannot: $s_said"
}
