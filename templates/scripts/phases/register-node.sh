# Starts a node's kubelet, flanneld and kube-proxy anew, by which it registers. The node may get another pod network than it had; pods and the bridge are still in the old
# one then, also when they have started since, at a boot for instance. Pods of a node that was deleted are deleted with it, so that nothing is ended here which
# would have stayed. Stands behind pod-cgroups.sh.

# Stopped first: what is only about to be restarted counts as active still.
systemctl stop flanneld.service
systemctl restart --no-block kubelet.service
systemctl start --no-block flanneld.service
s_n=0
until systemctl is-active --quiet flanneld.service; do
  s_n=$((s_n + 1)); [ $s_n -lt 1200 ] || { journalctl -n 20 --no-pager -u flanneld -u kubelet; exit 1; }
  sleep 0.1
done
# While the API was away it has waited longer each time before it asked again, and would know no new Service for minutes. Its rules stay meanwhile.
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
