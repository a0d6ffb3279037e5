# Removes the links, routes and nftables tables of the cluster's components. remove-rules.sh follows for iptables.
#
# LINKS are network links, ADDRESSES are addresses on the loopback interface, and TABLES are nftables tables. VAR is Slipway's state
# directory, and BIN has its programs. FILES are the pod network's files. Requires `s_routed_networks`.

# Restore the FORWARD policy first, because one of Slipway's chains may be standing in for it.
for s_p in "$VAR/before/forward-policy" "$VAR/before/docker-policy"; do
  [ ! -s "$s_p" ] || ! command -v iptables >/dev/null || iptables -w $(cat "$s_p")
done
[ ! -x /etc/slipway/forwarding/apply ] || /etc/slipway/forwarding/apply --remove
# Read the pod networks from the host, because the cluster file may have changed since. Kernel routes are skipped: they disappear with their
# link, or belong to the host.
for s_n in $({ s_routed_networks || :; sed -n 's/^pods=//p' /etc/slipway/forwarding/apply; } 2>/dev/null | sort -u); do
  ip -4 route show root "$s_n" 2>/dev/null | awk '/^blackhole / || !/ proto kernel /' | while read -r s_r; do ip -4 route delete $s_r 2>/dev/null || :; done
done
# A host that reboots before the reset ends would otherwise start pods in the subnet of a deleted node. The addresses of killed pods are
# still leased.
rm -rf $FILES
# IPVS services and their ipsets outlive the kube-ipvs0 link, and kube-proxy is the only program here that can remove them.
[ ! -e /sys/class/net/kube-ipvs0 ] || "$BIN/kube-proxy" --cleanup >/dev/null 2>&1 || :
for s_l in $LINKS; do ip link delete "$s_l" 2>/dev/null || :; done
for s_a in $ADDRESSES; do ip address delete "$s_a/32" dev lo 2>/dev/null || :; done
if command -v nft >/dev/null; then
  for s_t in $TABLES; do for s_f in ip ip6; do nft delete table $s_f "$s_t" 2>/dev/null || :; done; done
fi
