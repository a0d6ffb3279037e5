# Behind user-manifests.sh: `s_prune` deletes what left the user's manifests. LEFT and WANTED have a line for each object, and DIGEST is that of all that are
# wanted. FIRST are those of LEFT that must be gone before the others go. An object that Slipway's own services have taken over meanwhile stays, and one that was
# never applied from here: the template LIVE prints the others, each behind its uid.
# WANTED includes the objects that are kept because they hold user data.
# One whose kind is not served in the recorded version is forgotten: in another version it may be one that is wanted.

s_live() {
  [ -n "$1" ] || return 0
  printf '%s\n' "$1" | $KUBECTL get -f - --ignore-not-found -o go-template="$LIVE" 2>"$s_f.said" ||
    ! grep -v -e 'no matches for kind' -e 'ensure CRDs are installed first' -e '^Warning: ' "$s_f.said" >&2
}
# Two lines can name one object, as where its kind has no namespace: only the API server knows.
s_delete() {
  s_live "$1" >"$s_f.live" || return
  shift
  awk 'FILENAME == ARGV[1] { wanted[$1]; next } !($1 in wanted) { print $2 }' "$s_f.wanted" "$s_f.live" >"$s_f.left"
  [ ! -s "$s_f.left" ] || $KUBECTL delete --ignore-not-found -f "$s_f.left" "$@"
}
s_prune() {
  if [ -n "$LEFT" ]; then
    s_live "$WANTED" >"$s_f.wanted" || return
    s_delete "$FIRST" --timeout=60s || {
      echo 'Nothing else is pruned while these exist, because their operator might be deleted too. Check their metadata.finalizers, and delete what still uses them.'
      return 1
    }
    s_delete "$LEFT" --wait=false || return
  fi
  [ -n "$WANTED" ] || { $KUBECTL -n kube-system delete configmap "$RECORD" --ignore-not-found --wait=false; return; }
  printf '%s\n' "$WANTED" >"$s_f.all"
  s_record "$DIGEST" "$s_f.all"
}
