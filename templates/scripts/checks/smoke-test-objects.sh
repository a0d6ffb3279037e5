# Creates the smoke test's objects, prints `@created`, and deletes them when its input ends. It runs on the host so that the objects are also deleted when
# the operator's program is killed or the connection is lost. On failure it prints kubectl's errors, if any, and `@problem TEXT`.
#
# MANIFEST has the objects, and NAMESPACE is where its pods are. RUN is Slipway's runtime directory. Creation may take CREATION seconds, and each of the three
# deletions DELETION seconds: --request-timeout limits only one request, and kubectl sends several for each object.

exec 3<&0 2>&1
mkdir -p -m 0700 "$RUN"
exec 9>>"$RUN/verify.lock"
flock -w 60 9 || { echo '@problem another verification runs on this host'; exit 0; }
s_d=$(mktemp -d "$RUN/verify.XXXXXX") || exit 1
s_made=
s_delete() { timeout -s KILL "$DELETION" $KUBECTL delete "$@" --wait=false; }
s_clean() {
  trap '' HUP INT TERM PIPE
  for s_j in $s_jobs; do s_child "$s_j" && kill "$s_j"; done 2>/dev/null
  if [ -n "$s_made" ]; then
    # A pod whose kubelet is down would never go away.
    s_delete -n "$NAMESPACE" pods -l 'app in (echo,privileged)' --field-selector=status.phase!=Running --force --grace-period=0
    # This pod is not in the manifest, and a drain would otherwise wait until its namespace is deleted.
    s_delete -n "$NAMESPACE" pods -l app=privileged
    s_delete -f "$s_d/manifest.yaml" --ignore-not-found
  fi >/dev/null 2>&1
  rm -rf "$s_d"
}
# The script may run in a subshell, whose process id is not $$. Ids are reused, so only a process that is still a child is killed.
s_me=$(exec sh -c 'echo $PPID')
s_child() { read -r s_x s_x s_x s_parent s_x <"/proc/$1/stat" && [ "$s_parent" = "$s_me" ]; }
s_jobs=
trap s_clean EXIT
trap 'exit 143' HUP INT TERM PIPE
# The end of the input stops the script at any moment.
( while read -r s_x <&3; do :; done; ! s_child self || kill -TERM "$s_me" ) 9>&- & s_jobs=$! s_listener=$!

printf '%s\n' "$MANIFEST" >"$s_d/manifest.yaml"
s_made=yes
# In the background, because the shell runs a trap during `wait`, but not during a foreground command.
timeout "$CREATION" $KUBECTL create --validate=false -f "$s_d/manifest.yaml" --request-timeout=20s </dev/null >/dev/null 2>"$s_d/errors" 9>&- &
s_jobs="$s_jobs $!"
wait $! || { cat "$s_d/errors"; echo '@problem the objects of the trial could not be made'; exit 0; }
echo '@created'
wait "$s_listener"
