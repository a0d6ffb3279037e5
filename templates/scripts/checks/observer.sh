# Makes the trial's objects, waits for its pods, and does the work; then waits for its input to end, and removes everything. Whichever way it ends, it
# removes everything: it is told to stop, its operator's program is killed, the connection is lost.
#
# What a killed machine may have left is removed by the next: namespaces whose label names this host, because only one verification runs on a host at a
# time; those of others when they are older than an hour.
#
# MANIFEST has the objects, NAMESPACE is where they are, and UNLABELLED the trial's other namespace. LABEL has the name of the host that a trial runs on,
# which is OWNER here. The positional parameters are the pods that are waited for, PATIENCE seconds, and GRACE more where they are only slow; the controllers have
# TAKEOVER seconds to see them. WORK are the names of what is done then, side by side, by `s_work NAME`, which is defined ahead of it; `s_pods` are the pods
# that run, and `s_comes` waits for others. STATE is how a template tells why a container does not run. RUN is our directory, and PREFIX how the names of all
# trials' namespaces begin.
#
# The objects are made within CREATION seconds and one for each pod, and each deletion has DELETION seconds:
# --request-timeout limits one request, and kubectl makes several for each object.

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
    # A pod whose kubelet is away would stay for ever.
    s_delete -n "$NAMESPACE" pods -l 'app in (echo,privileged)' --field-selector=status.phase!=Running --force --grace-period=0
    # Not left to its namespace's end, for which somebody who drains its node would have to wait.
    s_delete -n "$NAMESPACE" pods -l app=privileged
    s_delete -f "$s_d/manifest.yaml" --ignore-not-found
  fi >/dev/null 2>&1
  rm -rf "$s_d"
}
# The script may run in a subshell, whose number is not $$. Numbers come again: only what is still a child of ours is ended.
s_me=$(exec sh -c 'echo $PPID')
s_child() { read -r s_x s_x s_x s_parent s_x <"/proc/$1/stat" && [ "$s_parent" = "$s_me" ]; }
s_jobs=
trap s_clean EXIT
trap 'exit 143' HUP INT TERM PIPE
# The end of the input is the word to stop, at any moment.
( while read -r s_x <&3; do :; done; ! s_child self || kill -TERM "$s_me" ) 9>&- & s_jobs=$! s_listener=$!
# A trap is heeded while waiting, not while a command runs.
s_run() { "$@" </dev/null 9>&- & s_p=$!; s_jobs="$s_jobs $s_p"; wait "$s_p"; }

printf '%s\n' "$MANIFEST" >"$s_d/manifest.yaml"
s_made=yes
s_run timeout $(($CREATION + $#)) $KUBECTL create --validate=false -f "$s_d/manifest.yaml" --request-timeout=20s \
  -o go-template='{{.kind}} {{.metadata.name}}{{with .spec}}{{with .clusterIP}} {{.}}{{end}}{{end}}{{"\n"}}' >"$s_d/created" 2>&1
s_code=$?
echo '@created'; cat "$s_d/created"
[ $s_code = 0 ] || { echo '@problem the objects of the trial could not be made'; exit 0; }
s_old() {
  $KUBECTL get namespaces -l "$LABEL" -o go-template='{{range .items}}{{.metadata.name}} {{index .metadata.labels "'"$LABEL"'"}} {{.metadata.creationTimestamp}} {{.status.phase}}{{range .status.conditions}}{{if eq .type "NamespaceContentRemaining"}} {{.status}}{{end}}{{end}}{{"\n"}}{{end}}' |
  while read -r s_name s_of s_since s_phase s_content; do
    # While an aggregated API is down no namespace ends, and each verification leaves two more that have nothing in them.
    [ "$s_content" != False ] || continue
    case $s_name in "$NAMESPACE" | "$UNLABELLED") continue ;; esac
    # Somebody may have given the label to one of their own, which a policy then spares.
    case $s_name in "$PREFIX"*) ;; *) continue ;; esac
    s_age=$(($(date +%s) - $(date -d "$s_since" +%s)))
    # An empty namespace needs some seconds to go; after a minute something holds it.
    if [ "$s_phase" = Terminating ]; then [ "$s_age" -gt 60 ] || continue; fi
    [ "$s_of" = "$OWNER" ] || [ "$s_age" -gt 3600 ] || continue
    $KUBECTL -n "$s_name" delete pods --all --force --grace-period=0 --wait=false
    [ "$s_phase" = Terminating ] || $KUBECTL delete namespace "$s_name" --wait=false
    echo "removed $s_name"
  done
}
( s_old ) >"$s_d/old" 2>&1 </dev/null 9>&- & s_jobs="$s_jobs $!"; s_waits=$!
# s_watch SECONDS ARGUMENT... is kubectl's wait.
s_watch() { s_limit=$1; shift; s_run timeout $((s_limit + 5)) $KUBECTL -n "$NAMESPACE" wait --timeout="${s_limit}s" "$@"; }
# s_tell APP prints `NAME ADDRESS PHASE[ Ready]: WHY` for its pods, and `event NAME WARNING`. What a kubelet may write is quoted: it must begin no line of its own.
s_tell() {
  s_run $KUBECTL -n "$NAMESPACE" get pods -l "app=$1" --request-timeout=10s \
    -o go-template='{{range .items}}{{.metadata.name}} {{with .status.podIP}}{{.}}{{else}}-{{end}} {{urlquery .status.phase}}{{range .status.conditions}}{{if and (eq .type "Ready") (eq .status "True")}} Ready{{end}}{{end}}: {{with .status.reason}}{{urlquery .}} {{end}}{{with .status.message}}{{printf "%q" .}} {{end}}{{range .status.containerStatuses}}'"$STATE"'{{end}}{{"\n"}}{{end}}'
  s_run $KUBECTL -n "$NAMESPACE" get events --field-selector=type=Warning --request-timeout=10s \
    -o go-template='{{range .items}}event {{urlquery .involvedObject.name}}{{with .message}} {{printf "%q" .}}{{end}}{{"\n"}}{{end}}'
}
# Reads that. Succeeds where pods are not ready, and their kubelets are at work on all of them without a complaint.
s_only_slow() {
  awk '$1 == "event" { if ($2 in missing) broken = 1; next }
    $3 ~ /:$/ { missing[$1]; slow = 1; if (!/ ContainerCreating$/) broken = 1 }
    END { exit broken || !slow }'
}
# s_comes APP SECONDS ARGUMENT... waits for what needs a pod of APP, and once more where that is only slow.
s_comes() {
  s_app=$1 s_for=$2
  shift 2
  s_watch "$s_for" "$@" || { [ "$GRACE" -gt 0 ] && s_tell "$s_app" | s_only_slow && s_watch "$GRACE" "$@"; }
} >/dev/null 2>&1
# s_await SECONDS POD...
s_await() {
  : >"$s_d/ready"
  s_end=$(($(date +%s) + $1)) s_left=$1
  shift
  s_awaited=$*
  # kubectl waits for one pod after the other, and for more than BURST with pauses: while more are missing, all are listed.
  while [ $# -gt "$BURST" ] && [ "$s_left" -gt 0 ]; do
    s_run $KUBECTL -n "$NAMESPACE" get pods -l app=echo --request-timeout=10s \
      -o go-template='{{range $p := .items}}{{range .status.conditions}}{{if and (eq .type "Ready") (eq .status "True")}}{{$p.metadata.name}} {{$p.status.podIP}}{{"\n"}}{{end}}{{end}}{{end}}' >"$s_d/ready" 2>/dev/null
    set -- $(printf '%s\n' $s_awaited | cat "$s_d/ready" - | awk 'NF > 1 { ready[$1] } !($1 in ready)')
    [ $# -le "$BURST" ] || s_run sleep 1
    s_left=$((s_end - $(date +%s)))
  done
  [ "$s_left" -gt 0 ] || s_left=1
  [ $# -gt 0 ] || return 0
  s_watch "$s_left" --for=condition=Ready pods "$@" -o go-template='{{.metadata.name}} {{.status.podIP}}{{"\n"}}' >>"$s_d/ready" 2>&1 ||
    s_tell echo >"$s_d/ready" 2>&1
}
s_await "$PATIENCE" "$@"
if [ "$GRACE" -gt 0 ] && s_only_slow <"$s_d/ready"; then s_await "$GRACE" "$@"; fi
echo '@ready'; cat "$s_d/ready"
s_pods=$(awk '/^echo-[0-9]+ / && (NF == 2 || / Ready: /) { print $1 }' "$s_d/ready")
# Services lead nowhere before the controllers have written their endpoints.
s_end=$(($(date +%s) + $TAKEOVER))
until [ -z "$s_pods" ] || [ "$(date +%s)" -ge "$s_end" ]; do
  s_run $KUBECTL -n "$NAMESPACE" get endpointslices --request-timeout=5s -o go-template='{{range .items}}{{range .endpoints}}x{{end}}{{end}}' >"$s_d/endpoints" 2>&1
  case $(cat "$s_d/endpoints") in x*) break ;; esac
  s_run sleep 0.3
done
echo '@go'
for s_w in $WORK; do ( s_work "$s_w" ) >"$s_d/$s_w" 2>&1 </dev/null 9>&- & s_jobs="$s_jobs $!"; s_waits="$s_waits $!"; done
wait $s_waits
for s_w in old $WORK; do echo "@work $s_w"; cat "$s_d/$s_w"; echo; done
echo '@finished'
# No process is started for this: one that was begun just as the word came would be left behind.
wait "$s_listener"
