# Restores what the CNI plugins set up for running pods: a port on the bridge BRIDGE and a lease file in LEASES. No pod is restarted. A pod
# may exit in the meantime, and an administrator must resolve duplicate addresses, so remaining problems are left for the pod-links check to
# report.
#
# Follows view/loose-pods.sh. SUBNET_FILE is flanneld's subnet file.

s_subnet=$(sed -n 's/^FLANNEL_SUBNET=//p' "$SUBNET_FILE")
s_mtu=$(sed -n 's/^FLANNEL_MTU=//p' "$SUBNET_FILE")
s_make_bridge() {
  # A starting pod may create the bridge first.
  [ -e "/sys/class/net/$BRIDGE" ] || ip link add "$BRIDGE" mtu "$s_mtu" type bridge || [ -e "/sys/class/net/$BRIDGE" ]
  # Pin the MAC address, which otherwise changes as ports are added and removed.
  ip link set "$BRIDGE" address "$(cat "/sys/class/net/$BRIDGE/address")" up
  [ -z "$(ip -4 route show dev "$BRIDGE")" ] || return 0
  # The route is only created when the address is newly added.
  ip -4 address flush dev "$BRIDGE"
  ip address replace "$s_subnet" broadcast + dev "$BRIDGE"
}
s_plug() {
  ip link set "$1" master "$BRIDGE" up
  ip link set "$1" type bridge_slave hairpin on
  # Otherwise the pod would keep sending to the old bridge's MAC address for another 30 s.
  nsenter -t "$2" -n ip neighbour flush dev eth0
}
# Writes a lease in host-local's format, without overwriting an existing one:
# https://github.com/containernetworking/plugins/blob/main/plugins/ipam/host-local/backend/disk/backend.go
s_lease() {
  (umask 022; mkdir -p "$LEASES")
  (umask 077; set -C; printf '%s\r\neth0' "$2" >"$LEASES/$1") || :
}
[ ! -e "/sys/class/net/$BRIDGE" ] || s_make_bridge
s_loose_pods | while read -r s_loss s_pod s_what s_whose; do
  case $s_loss in
    unplugged) s_make_bridge; s_plug "$s_what" "$s_whose" || : ;;
    unleased) s_lease "$s_what" "$s_whose" ;;
  esac
done
