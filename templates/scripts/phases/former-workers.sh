# After a reload of UNIT, the former worker of HAProxy keeps its connections for LINGERS seconds, and checks no server any more. An API server that loses its
# etcd meanwhile holds on to them, and the kubelet behind one turns NotReady. So this ends a worker that stays with a server that the new one finds down.
#
# Stands behind `s_server_states`. PORT is that of API servers.

# A line for each connection to a server that is down: its process, and its own end.
s_stuck() {
  s_server_states | while read -r s_name s_state s_address; do
    [ "$s_state" != down ] || ss -Htnp state established dst "$s_address:$PORT"
  done | sed -nE 's/^[0-9]+ +[0-9]+ +([^ ]+) .*"haproxy",pid=([0-9]+),.*/\2 \1/p'
}
s_master=$(systemctl show --property=MainPID --value "$UNIT")
# Twice what a health check lasts at most; two of them pass before a node is missed.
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
