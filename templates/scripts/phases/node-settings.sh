# Functions for labels and taints of nodes, which go through the API: a kubelet may not set them itself.
#
# `s_untaint TAINT NODE...` takes a taint away. `s_record KEYS NODE...` notes in the ConfigMap RECORD what of the nodes' labels and taints is ours;
# `s_record_new` does so for those of which it has nothing yet.

s_kubectl() { $KUBECTL "$@" </dev/null; }
s_untaint() {
  s_taint=$1; shift
  for s_node; do
    s_out=$(s_kubectl taint nodes "$s_node" "$s_taint" 2>&1) || case $s_out in *taint*'not found'*) ;; *) echo "$s_out"; return 1 ;; esac
  done
}
s_record() {
  s_keys=$1; shift
  s_data=$(for s_node; do printf ',"%s":"%s"' "$s_node" "$s_keys"; done)
  s_data=$(printf '"metadata":{"name":"%s","labels":{"app.kubernetes.io/managed-by":"slipway"}},"data":{%s}' "$RECORD" "${s_data#,}")
  # An argument has 128 KiB at most: execve(2).
  printf '{%s}' "$s_data" | $KUBECTL -n kube-system patch configmap "$RECORD" --type merge --patch-file /dev/stdin ||
    printf '{"apiVersion":"v1","kind":"ConfigMap",%s}' "$s_data" | $KUBECTL -n kube-system create --validate=false -f -
}
s_record_new() {
  s_keys=$1; shift
  s_known=$(s_kubectl -n kube-system get configmap "$RECORD" --ignore-not-found -o go-template='{{range $node, $_ := .data}}{{println $node}}{{end}}') || return
  s_new=$(printf '%s\n' "$@" | grep -vxF -e "$s_known") || return 0
  s_record "$s_keys" $s_new
}
