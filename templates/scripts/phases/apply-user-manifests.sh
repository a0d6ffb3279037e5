# Behind user-manifests.sh: takes the user's manifests from standard input, BYTES of them, and `s_apply` applies them. WANTED has a line for each object, LASTING
# for each that does not go by itself, and DIGEST is that of all. The record names an object before it is made, and forgets it only after it was deleted: an
# interruption leaves nothing that nobody knows of.
# The first OBJECT_BYTES of the input are the objects. The rest are annotations with the digests of their fields, which the command ANNOTATE applies afterwards.

head -c "$BYTES" >"$s_f"
tail -c "+$((OBJECT_BYTES + 1))" "$s_f" >"$s_f.digests"
truncate -s "<$OBJECT_BYTES" "$s_f"
# The API server and kubectl quote a value of the wrong type, which may be a secret, and of several lines: what they say ends before the first one.
s_unquoted() {
  sed -e 's/, got &.*//' -e 's/\(invalid map key\): .*/\1/' -e 's/\(cannot decode !![a-z]*\) .*/\1/' -e 't cut' -e b -e ':cut' -e q
}
# A plan that was made while the API was down does not know that they are applied, and what somebody has edited since is to stay. `s_applied` says `yes` then;
# it fails where the API does not tell.
s_applied() {
  s_digest=$($KUBECTL -n kube-system get configmap "$RECORD" --ignore-not-found -o go-template='{{with .data}}{{.digest}}{{end}}') || return
  if [ "$s_digest" != "$DIGEST" ] || printf '%s\n' "$WANTED" | grep -qvxFf "$s_f.before"; then return 0; fi
  if [ -z "$LASTING" ] || printf '%s\n' "$LASTING" | $KUBECTL get -f - -o name >/dev/null 2>"$s_f.said"; then echo yes; return; fi
  grep -q -e '(NotFound)' -e 'no matches for kind' "$s_f.said" || { cat "$s_f.said" >&2; return 1; }
}
# Such as the port of a Service that has another name now.
s_in_the_way() {
  if grep -q 'already' "$s_f.said" && [ "$(wc -l <"$s_f.all")" -gt "$(printf '%s\n' "$WANTED" | wc -l)" ]; then
    echo 'Objects removed from the manifests are pruned only after the manifests are applied. If one conflicts with them, delete it with kubectl: slipway plan lists them.'
  fi
}
s_apply() {
  $KUBECTL -n kube-system get configmap "$RECORD" --ignore-not-found -o go-template='{{with .data}}{{.objects}}{{end}}' >"$s_f.before" || return
  s_is=$(s_applied) || return
  [ "$s_is" != yes ] || return 0
  { cat "$s_f.before"; printf '%s\n' "$WANTED"; } | grep '^{' | sort -u >"$s_f.all"
  s_record '' "$s_f.all" || return
  $APPLY -f "$s_f" >/dev/null 2>"$s_f.said" || { s_in_the_way; s_unquoted <"$s_f.said"; return 1; }
  # A webhook that was just created may reject these until its backend is ready. That is no reason to fail: the next apply sends the missing ones again.
  [ ! -s "$s_f.digests" ] || $ANNOTATE --validate=false -f "$s_f.digests" >/dev/null 2>&1 || :
  s_record "$DIGEST" "$s_f.all"
}
