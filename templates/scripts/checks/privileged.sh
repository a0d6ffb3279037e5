# Has a privileged pod made: `elsewhere CODE WORDS` and `here CODE WORDS` tell what the API server says of it in a namespace without labels and in the trial's own,
# and `pod NODE ready` or `pod NODE unready PHASE ...` what became of it there. It is work of observer.sh: the first of `s_pods` names the node.
#
# MANIFEST is the pod, and NAMESPACE the trial's; UNLABELLED is the other one. NODES has a line `POD NODE` for each of the trial's pods.
# STATE is how a template tells why a container does not run.

s_first=$(printf '%s\n' "$s_pods" | head -n 1)
[ -n "$s_first" ] || exit 0
s_node=$(printf '%s\n' "$NODES" | sed -n "s/^$s_first //p")
printf '%s\n' "$MANIFEST" | sed "s/@node@/$s_node/" >"$s_d/privileged.yaml"
s_create() {
  s_where=$1; shift
  s_said=$($KUBECTL create --validate=false -f "$s_d/privileged.yaml" --request-timeout=20s "$@" 2>&1); s_code=$?
  printf '%s %s %s\n' "$s_where" "$s_code" "$(printf '%s' "$s_said" | tr '\n' ' ')"
}
s_create here -n "$NAMESPACE"
s_here=$s_code
# While the pod starts.
s_create elsewhere -n "$UNLABELLED" --dry-run=server
[ "$s_here" = 0 ] || exit 0
if s_comes privileged "$PATIENCE" --for=condition=Ready pod/privileged; then
  echo "pod $s_node ready"
else
  $KUBECTL -n "$NAMESPACE" get pod privileged --request-timeout=10s \
    -o go-template="pod {{.spec.nodeName}} unready {{urlquery .status.phase}}{{range .status.containerStatuses}}$STATE{{end}}"
fi
