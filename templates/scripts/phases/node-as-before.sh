# Succeeds when the API reports a node and its pods as ready as they were before. BEFORE lists what was ready, in the output format of
# `s_seen`. Requires `s_seen` and `s_started`. Until a restarted kubelet posts its node status, the API still shows the old status. API
# queries cost more than checking units.

[ -s "$BEFORE" ] || exit 0
s_not_yet() { printf '%s\n' "$1"; sleep 0.5; exit 1; }
s_since=$(s_started kubelet.service)
# A kubelet admits its pods a second after it posts the node status, and permanently terminates those that it would now reject. Its log
# shows this immediately, but the API only once they have stopped (kubernetes, pkg/kubelet: AddPod, and desiredStateOfWorldPopulator.Run).
# Before 1.36, it logs the same message for a pod that cannot be resized.
s_log=
if grep -q '^well pod ' "$BEFORE"; then
  s_log=$(journalctl -q --since "@$(stat -c %Y "$BEFORE")" "_SYSTEMD_INVOCATION_ID=$(systemctl show -P InvocationID kubelet.service)" -o cat |
    grep -F -e 'Pod admission denied' -e 'Finished populating initial' | grep -v -e 'operation.*resize' $(sed -n 's/^well resizing /-e /p' "$BEFORE")) || :
  s_lost=$(printf '%s\n' "$s_log" | grep -F -e "$(sed -n 's/^well pod .* //p' "$BEFORE")") &&
    { printf '%s\n' 'kubelet.service has rejected pods that were ready:' "$s_lost"; exit 99; }
fi
s_now=$(s_seen) || s_not_yet 'the node cannot reach the API'
s_of() { printf '%s\n' "$s_now" | sed -n "s/^$1 //p"; }
if grep -qx 'well node' "$BEFORE"; then
  s_told=$(date -d "$(s_of told)" +%s)
  [ "$s_told" -ge "$s_since" ] || s_not_yet 'kubelet.service is running, but has not reported the node status since it started'
  [ -z "$(s_of ill | grep -x node)" ] || s_not_yet "the node is no longer ready: kubelet.service reports $(s_of said)"
  # The kubelet may post its status every few seconds.
  [ $((s_told - s_since)) -gt 60 ] || s_since=$s_told
fi
# If the log does not show that pod admission has finished, assume so after 15 s.
case $s_log in
  *'Finished populating'*) ;;
  *) ! grep -q '^well pod ' "$BEFORE" || [ $(($(date +%s) - s_since)) -ge 15 ] || s_not_yet 'kubelet.service is running, but has not admitted its pods yet' ;;
esac
s_ill=$(s_of 'ill pod' | while read -r s_pod s_uid; do ! grep -qFx "well pod $s_pod $s_uid" "$BEFORE" || echo "the pod $s_pod is no longer ready"; done)
[ -z "$s_ill" ] || s_not_yet "$s_ill"
