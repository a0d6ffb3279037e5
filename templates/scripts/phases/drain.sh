# Cordons a node and evicts its pods. What holds pods back is said as soon as it does, and when it failed also what else is left there: kubectl's own words about
# a budget do not name it.
#
# Stands behind view/held-pods.sh. NODE is its name, and FLAGS are kubectl's. KUBELET is empty where nobody says that a pod has ended.
# HELD, ALONE, ENDING, AWAITED, KEPT and FAILED are the words by which what is left is known again.

# A line for each pod: its name, phase, the kind of its controller or -, until when it should have ended, and then its finalizers.
s_of_pods='{{range .items}}{{.metadata.namespace}}/{{.metadata.name}} {{.status.phase}} {{$o := "-"}}{{range .metadata.ownerReferences}}{{if .controller}}{{$o = .kind}}{{end}}{{end}}{{$o}}{{if .metadata.deletionTimestamp}} {{.metadata.deletionTimestamp}}{{range .metadata.finalizers}} {{.}}{{end}}{{end}}{{"\n"}}{{end}}'
s_on_node="--field-selector=spec.nodeName=$NODE"
s_budgets() {
  s_held "$s_on_node" |
  while read -r s_node s_pod s_name s_wanted s_healthy s_expected; do echo "$s_pod $HELD $s_name requires $s_wanted healthy pods, and has $s_healthy"; done
}
s_rest() {
  s_get pods -A "$s_on_node" -o go-template="$s_of_pods" |
  while read -r s_pod s_phase s_owner s_until s_finalizers; do
    case $s_owner in DaemonSet) continue ;; esac
    case $s_phase in Succeeded | Failed) [ -z "$s_finalizers" ] || echo "$s_pod $KEPT $s_finalizers"; continue ;; esac
    if [ -z "$s_until" ]; then [ "$s_owner" != - ] || echo "$s_pod $ALONE"
    elif [ -n "$KUBELET" ]; then echo "$s_pod $ENDING $s_until, but still exists"
    elif [ "$(date -d "$s_until" +%s)" -ge "$(date +%s)" ]; then echo "$s_pod $AWAITED $s_until"; fi
  done
}
{ $KUBECTL drain "$NODE" $FLAGS 2>&1 || echo @failed; } | {
  s_code=0 s_told=
  while IFS= read -r s_line; do
    case $s_line in
      @failed) s_code=1; continue ;;
      'evicting pod '*) continue ;;
      *'disruption budget'*) [ -n "$s_told" ] || { s_told=yes; s_budgets; } ;;
    esac
    printf '%s\n' "$s_line"
  done
  exit $s_code
} || { echo "$NODE$FAILED"; s_budgets; s_rest; exit 1; }
