# Removes the links, routes and nftables tables of the cluster's components. remove-rules.sh follows for iptables.
#
# LINKS are links, ADDRESSES those of the loopback interface, and TABLES are tables of nftables.
# VAR is our directory, BIN that of our programs, and LEASES that of the pods' addresses. CNI_CONFIG is the file that gives pods their network.

# The policy of FORWARD first: a chain of ours may stand in for it.
for s_p in "$VAR/before/forward-policy" "$VAR/before/docker-policy"; do
  [ ! -s "$s_p" ] || ! command -v iptables >/dev/null || iptables -w $(cat "$s_p")
done
[ ! -x /etc/slipway/forwarding/apply ] || /etc/slipway/forwarding/apply --remove
# Where pods were, the host knows: the cluster file may name another network by now. What the kernel made for an address goes with its link, or is the host's own.
for s_n in $(sed -n -e 's/^FLANNEL_NETWORK=//p' -e 's/^pods=//p' /run/flannel/subnet.env /etc/slipway/forwarding/apply 2>/dev/null | sort -u); do
  ip -4 route show root "$s_n" 2>/dev/null | awk '/^blackhole / || !/ proto kernel /' | while read -r s_r; do ip -4 route delete $s_r 2>/dev/null || :; done
done
# Started again before it is given back, a host would else make pods in the subnet of a node that is gone.
rm -f /run/flannel/subnet.env "$CNI_CONFIG" "$CNI_CONFIG.new"
# Pods were ended without giving their addresses back, and /var/lib/cni may be somebody else's.
rm -rf "$LEASES"
# Services of IPVS and their ipsets outlive that link, and kube-proxy is the one program here that can take them away.
[ ! -e /sys/class/net/kube-ipvs0 ] || "$BIN/kube-proxy" --cleanup >/dev/null 2>&1 || :
for s_l in $LINKS; do ip link delete "$s_l" 2>/dev/null || :; done
for s_a in $ADDRESSES; do ip address delete "$s_a/32" dev lo 2>/dev/null || :; done
if command -v nft >/dev/null; then
  for s_t in $TABLES; do for s_f in ip ip6; do nft delete table $s_f "$s_t" 2>/dev/null || :; done; done
fi
