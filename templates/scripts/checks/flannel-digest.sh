# For large clusters. Prints a digest of the pod subnets that this node has routes to, including its own, once there are NODES of them and
# the forwarding database of the VXLAN device DEVICE lists exactly the other nodes. Otherwise prints the full lists after PATIENCE seconds.
# DIGEST is the digest of all node addresses, ADDRESS is this node's address, and POD_CIDR is the pod network.

s_routes() { ip -4 route show root "$POD_CIDR"; }
s_fdb() { bridge fdb show dev "$DEVICE" 2>/dev/null; }
s_digest() { sort -u | sha256sum | cut -c 1-64; }
s_subnets() { s_routes | sed -n "s/^\([^ ]*\) .*dev $DEVICE.*/\1/p"; sed -n 's/^FLANNEL_SUBNET=//p' /run/flannel/subnet.env | awk -F '[./]' '{ print $1 "." $2 "." $3 "." ($4 - 1) "/" $5 }'; }
s_all() {
  [ -s /run/flannel/subnet.env ] && [ "$(s_subnets | sort -u | wc -l)" = "$NODES" ] &&
    [ "$({ s_fdb | sed -n 's/.* dst \([0-9.]*\).*/\1/p'; echo "$ADDRESS"; } | s_digest)" = "$DIGEST" ]
}
s_end=$(($(date +%s) + $PATIENCE))
until s_all || { [ "$(date +%s)" -ge "$s_end" ] && s_end=''; }; do sleep 0.3; done
cat /run/flannel/subnet.env
echo '@routes'; if [ -n "$s_end" ]; then echo "all $(s_subnets | s_digest)"; else s_routes; fi
echo '@device'; ip -d -o link show dev "$DEVICE"
echo '@fdb'; [ -n "$s_end" ] || s_fdb
