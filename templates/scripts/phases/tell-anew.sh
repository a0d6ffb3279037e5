# `s_tell` succeeds when the ConfigMap has no certificate that the files lack: TOLD are words KEY=FILE. Else it deletes it, and fails: API servers write it anew
# at once, each adding what it believes by then.

# A line for each.
s_certificates() { tr -d ' \r\n' | tr -s - '\n' | sed -n '/^BEGINCERTIFICATE$/{n;p;}'; }
s_map() { $KUBECTL -n kube-system "$@" configmap extension-apiserver-authentication --request-timeout=10s; }
s_tell() {
  for s_pair in $TOLD; do
    s_key=${s_pair%%=*} s_file=${s_pair#*=}
    s_told=$(s_map get -o "jsonpath={.data.$s_key}") || return
    s_believed=$(s_certificates <"$s_file") || return
    printf '%s\n' "$s_told" | s_certificates | grep -qvxF -e "$s_believed" || continue
    s_map delete --ignore-not-found --wait=false >/dev/null || return
    # The first to write it may not be the one that is behind.
    sleep 2
    echo "an API server still trusts a CA that $s_file does not have: see $s_key in the ConfigMap kube-system/extension-apiserver-authentication"
    return 1
  done
}
