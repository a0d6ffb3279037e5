# A function `s_starts_pod`: succeeds when the runtime at SOCKET starts a sandbox in the pod network, as it would for the kubelet. Pods that run say nothing of
# that: they outlive a runtime that nobody reaches, and need neither runc nor the CNI plugins again. The kubelet removes what is left of one that it does not know.

# By itself crictl waits two seconds, in which a slow node starts no pod.
s_cri() { CRI_CONFIG_FILE=/dev/null timeout 30 "$CRICTL" --timeout=30s --runtime-endpoint="unix://$SOCKET" --image-endpoint="unix://$SOCKET" "$@"; }
s_starts_pod() {
  s_cri version >/dev/null || return
  # An image of another version is imported when the runtime has had its turn.
  s_cri inspecti "$PAUSE" >/dev/null 2>&1 || return 0
  s_sandbox=$(printf '{ "metadata": { "name": "slipway-gate", "namespace": "kube-system", "uid": "%s" }, "linux": { "cgroup_parent": "%s" } }' \
    "$(cat /proc/sys/kernel/random/uuid)" "$CGROUP" | s_cri runp /dev/stdin) || return
  s_cri rmp --force "$s_sandbox" >/dev/null 2>&1 || :
}

# Before a change, and after it, behind node-as-before.sh: what did not work before, by the file BEFORE, is not asked for.
s_note_runtime() { ! s_starts_pod 2>/dev/null || echo 'well runtime' >>"$BEFORE"; }
s_runtime_as_before() {
  grep -qx 'well runtime' "$BEFORE" || return 0
  s_said=$(s_starts_pod 2>&1) || s_not_yet "it could start a pod before, and cannot: $s_said"
}
