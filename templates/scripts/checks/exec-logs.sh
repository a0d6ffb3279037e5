# The logs of all pods of the trial, and a command in the last of them; `s_pods` has their names. NAMESPACE is the trial's.
# One kubectl is asked for BURST pods, since it would make more wait, and AT_ONCE of them work side by side. A webhook may have put other containers beside ours.
#
# A kubelet remembers for half a minute that it refused somebody, also from before the permission; and a pod that is Ready may have said nothing yet:
# so it asks for PATIENCE seconds. One command has COMMAND seconds: on a slow node one that is given up runs on, and slows the next.

s_end=$(( $(cut -d. -f1 /proc/uptime) + $PATIENCE ))
s_late() { [ "$(cut -d. -f1 /proc/uptime)" -ge "$s_end" ]; }
( s_last=$(printf '%s\n' "$s_pods" | tail -1)
  [ -n "$s_last" ] || exit 0
  until s_exec=$(timeout "$COMMAND" $KUBECTL -n "$NAMESPACE" exec "$s_last" -c echo -- /coredns -version 2>&1) && [ -n "$s_exec" ] || s_late; do sleep 0.5; done
  printf '%s\n' "${s_exec:-no answer within $COMMAND s}" | sed "s/^/exec $s_last /" ) &
s_logs_of() {
  s_which="pod in ($(IFS=,; echo "$*"))"
  until s_logs=$(timeout 30 $KUBECTL -n "$NAMESPACE" logs -l "$s_which" -c echo --prefix --tail=1 --ignore-errors 2>&1)
    [ "$(printf '%s\n' "$s_logs" | grep -cF '[pod/')" -ge $# ] || s_late
  do sleep 0.5; done
  printf '%s\n' "$s_logs" | sed 's/^/logs /'
}
printf '%s\n' "$s_pods" | xargs -r -n "$BURST" | {
  s_begun=0
  while read -r s_some; do
    s_logs_of $s_some &
    s_begun=$((s_begun + 1))
    [ $((s_begun % $AT_ONCE)) != 0 ] || wait
  done
  wait
}
wait
