# Programs that were installed after the cluster, such as Docker, may store images and containers in its containerd. Then ROOT, the data directory of
# containerd, is recorded below VAR as kept, and only the cluster's own pods and images are deleted from it. SOCKET is that of containerd, BIN has our programs.

s_ctr() { timeout 120 "$BIN/ctr" --address "$SOCKET" --connect-timeout 5s "$@"; }
s_crictl() { timeout 120 "$BIN/crictl" --config /dev/null --runtime-endpoint "unix://$SOCKET" --timeout 30s "$@"; }
s_keep() { mkdir -p "$VAR/before" && note kept "$ROOT"; }
# Also succeeds when containerd does not respond, so that nothing is deleted on a guess.
s_is_used() { ! s_items=$(s_ctr --namespace "$1" images ls -q && s_ctr --namespace "$1" containers ls -q) || [ -n "$s_items" ]; }

if [ -S "$SOCKET" ] && s_namespaces=$(s_ctr namespaces ls -q 2>/dev/null); then
  s_shared=
  for s_namespace in $s_namespaces; do
    if [ "$s_namespace" != k8s.io ] && s_is_used "$s_namespace"; then s_shared=yes; fi
  done
  if [ -n "$s_shared" ]; then
    s_keep
    # A pod that cannot be removed here is ended by a later step; only its layers then stay on the disk.
    systemctl stop kubelet.service || :
    s_crictl stop --timeout 3 $(s_crictl ps -q) || :
    s_crictl rmp --all --force || :
    s_ctr --namespace k8s.io images rm --sync $(s_ctr --namespace k8s.io images ls -q) || :
  fi
elif command -v dockerd >/dev/null; then
  s_keep
fi
