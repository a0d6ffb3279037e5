# Restarts a node's kubelet, flanneld and kube-proxy so that the node registers again. It may get a different pod subnet, while the bridge
# and the pods, including any started since (at boot, for example), are still in the old one. Killing those pods is safe, because the pods
# of a deleted node are deleted with it. Follows pod-cgroups.sh.

# Stop it first: a unit whose restart is only queued still counts as active.
systemctl stop flanneld.service
systemctl restart --no-block kubelet.service
systemctl start --no-block flanneld.service
s_n=0
until systemctl is-active --quiet flanneld.service; do
  s_n=$((s_n + 1)); [ $s_n -lt 1200 ] || { journalctl -n 20 --no-pager -u flanneld -u kubelet; exit 1; }
  sleep 0.1
done
# kube-proxy backed off while the API was unavailable, and would miss new Services for minutes. Its rules stay during the restart.
systemctl try-restart kube-proxy.service
systemctl try-restart kube-router.service 2>/dev/null || :
s_bridge=$(ip -4 -o address show dev cni0 2>/dev/null | awk '{ print $4 }')
[ -n "$s_bridge" ] || exit 0
! grep -qxF "FLANNEL_SUBNET=$s_bridge" /run/flannel/subnet.env || exit 0
systemctl stop kubelet.service
s_n=0
while s_pids=$(s_in_pods | sort -u) && [ -n "$s_pids" ]; do
  s_n=$((s_n + 1)); [ $s_n -lt 300 ] || { echo "pod processes cannot be killed: $s_pids"; exit 1; }
  kill -9 $s_pids 2>/dev/null || :
  sleep 0.1
done
ip link delete cni0 2>/dev/null || :
systemctl start --no-block kubelet.service
