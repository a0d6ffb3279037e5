# After UNIT is reloaded, the old HAProxy worker keeps its connections for LINGERS seconds but no longer runs health checks. If an API
# server loses its etcd in that time, the connections stay open and the kubelets that use them become NotReady. This script kills an old
# worker that stays connected to a server that the new worker reports as down.
#
# Requires `s_server_states`. PORT is the API server port.

# Prints the PID and local address of each connection to a server that is down.
s_stuck() {
  s_server_states | while read -r s_name s_state s_address; do
    [ "$s_state" != down ] || ss -Htnp state established dst "$s_address:$PORT"
  done | sed -nE 's/^[0-9]+ +[0-9]+ +([^ ]+) .*"haproxy",pid=([0-9]+),.*/\2 \1/p'
}
s_master=$(systemctl show --property=MainPID --value "$UNIT")
# Twice the maximum duration of a health check. Two pauses still pass before a node is marked NotReady.
s_pause=8
s_before=
for s_look in $(seq $(($LINGERS / s_pause))); do
  sleep $s_pause
  s_now=$(s_stuck)
  for s_worker in $(printf '%s\n' "$s_before" "$s_now" | sort | uniq -d | cut -d' ' -f1 | uniq); do
    # The host may have another HAProxy.
    grep -qsx "PPid:.$s_master" "/proc/$s_worker/status" || continue
    echo "ending the former worker $s_worker, which stays with an API server that is down"
    kill "$s_worker"
  done
  s_before=$s_now
done
