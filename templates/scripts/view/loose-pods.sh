# `s_loose_pods` prints the running pods whose network setup is damaged. CNI plugins run only when a pod starts, so they never repair it.
#
#   unplugged POD LINK PID      its link is not on the bridge BRIDGE
#   stranded POD LINK           the same, and the bridge is not its gateway: the node's subnet has changed
#   unleased POD ADDRESS ID     host-local has no file for its address in LEASES, and could assign it to another pod
#   doubled POD ADDRESS         host-local has assigned its address to another pod
#
# TASKS contain a directory for each container. SUBNET_FILE is flanneld's subnet file; if it is missing too, pods of any subnet count.

# A quick check that starts no process, because every run makes it. The bridge plugin names its links veth plus eight hex digits.
s_seems_whole() {
  s_links=0
  for s_link in /sys/class/net/veth????????; do
    [ -e "$s_link" ] || continue
    [ -e "$s_link/master" ] || return 1
    [ ! -e "/sys/class/net/$BRIDGE/brif/${s_link##*/}" ] || s_links=$((s_links + 1))
  done
  set -- "$LEASES"/[0-9]*
  [ -e "$1" ] || shift
  [ $# -ge $s_links ]
}
s_ip_of_pod() { nsenter -t "$s_pid" -n ip -o "$@" 2>/dev/null; }
s_annotation() { sed -n "s/.*\"io.kubernetes.cri.$1\": *\"\([a-z0-9.-]*\)\".*/\1/p" "$s_task/config.json" 2>/dev/null; }
# Skips a pod that has exited in the meantime.
s_tell() { [ ! -e "/proc/$s_pid/ns/net" ] || echo "$1 $(s_annotation sandbox-namespace)/$(s_annotation sandbox-name) $2"; }
s_look_at_task() {
  [ "$(s_annotation container-type)" = sandbox ] && s_pid=$(cat "$s_task/init.pid" 2>/dev/null) || return 0
  [ "$(readlink "/proc/$s_pid/ns/net")" != "$(readlink /proc/self/ns/net)" ] || return 0
  s_peer=$(s_ip_of_pod link show eth0 | sed -n 's/^[0-9]*: eth0@if\([0-9]*\):.*/\1/p')
  s_link=$(ip -o link show type veth 2>/dev/null | sed -n "s/^$s_peer: \(veth[0-9a-f]\{8\}\)@.*/\1/p")
  [ -n "$s_link" ] || return 0
  if ! s_ip_of_pod -4 route show default | grep -qF "${s_gateway:+via $s_gateway} dev eth0"; then
    # Another plugin may have given the link an address instead of attaching it to a bridge.
    [ -e "/sys/class/net/$s_link/master" ] || [ -n "$(ip -o -4 address show "$s_link" 2>&1)" ] || s_tell stranded "$s_link"
    return 0
  fi
  [ -e "/sys/class/net/$s_link/master" ] || s_tell unplugged "$s_link $s_pid"
  s_address=$(s_ip_of_pod -4 address show eth0 | sed -n '1s/^[^ ]* eth0 *inet \([0-9.]*\).*/\1/p')
  [ -n "$s_address" ] || return 0
  if [ ! -e "$LEASES/$s_address" ]; then s_tell unleased "$s_address ${s_task##*/}"
  elif ! grep -qF "${s_task##*/}" "$LEASES/$s_address"; then s_tell doubled "$s_address"; fi
}
s_loose_pods() {
  ! s_seems_whole || return 0
  s_gateway=$(sed -n 's|^FLANNEL_SUBNET=\(.*\)/.*|\1|p' "$SUBNET_FILE" 2>/dev/null)
  for s_tasks in $TASKS; do
    for s_task in "$s_tasks"/*; do s_look_at_task; done
  done
}
