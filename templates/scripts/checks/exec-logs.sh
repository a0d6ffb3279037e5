# Prints the logs of the smoke test's PODS (one name per line) in NAMESPACE, and runs a command in the last of them.
# Each kubectl call covers BURST pods, because it would throttle more, and AT_ONCE calls run in parallel. The container is named because a
# webhook may have injected sidecars.
#
# Retries for PATIENCE seconds: a kubelet caches a denial for 30 s, even after the permission is granted, and a Ready pod may not have
# logged anything yet. One exec gets COMMAND seconds: on a slow node, an abandoned exec keeps running and slows down the next.

s_end=$(( $(cut -d. -f1 /proc/uptime) + $PATIENCE ))
s_late() { [ "$(cut -d. -f1 /proc/uptime)" -ge "$s_end" ]; }
( s_last=$(printf '%s\n' "$PODS" | tail -1)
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
printf '%s\n' "$PODS" | xargs -r -n "$BURST" | {
  s_begun=0
  while read -r s_some; do
    s_logs_of $s_some &
    s_begun=$((s_begun + 1))
    [ $((s_begun % $AT_ONCE)) != 0 ] || wait
  done
  wait
}
wait
