# Gives pods that run what the CNI plugins gave them when they started: a place on the bridge BRIDGE, and a file in LEASES. None is ended for it. One may end
# meanwhile, and of two with the same address a person has to choose: what is left is for the check pod-links to name.
#
# Stands behind view/loose-pods.sh. SUBNET_FILE is flanneld's.

s_subnet=$(sed -n 's/^FLANNEL_SUBNET=//p' "$SUBNET_FILE")
s_mtu=$(sed -n 's/^FLANNEL_MTU=//p' "$SUBNET_FILE")
s_make_bridge() {
  # A pod that starts may be quicker.
  [ -e "/sys/class/net/$BRIDGE" ] || ip link add "$BRIDGE" mtu "$s_mtu" type bridge || [ -e "/sys/class/net/$BRIDGE" ]
  # One that was given no MAC address changes it as links come and go.
  ip link set "$BRIDGE" address "$(cat "/sys/class/net/$BRIDGE/address")" up
  [ -z "$(ip -4 route show dev "$BRIDGE")" ] || return 0
  # The route comes with an address that is new.
  ip -4 address flush dev "$BRIDGE"
  ip address replace "$s_subnet" broadcast + dev "$BRIDGE"
}
s_plug() {
  ip link set "$1" master "$BRIDGE" up
  ip link set "$1" type bridge_slave hairpin on
  # Or it would send to the MAC address of the former bridge for half a minute more.
  nsenter -t "$2" -n ip neighbour flush dev eth0
}
# As host-local does, and never over one of its own: https://github.com/containernetworking/plugins/blob/main/plugins/ipam/host-local/backend/disk/backend.go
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
