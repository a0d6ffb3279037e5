# Ends what is left of pods: containers outlive their runtime, with their processes, mounts, network namespaces and cgroups. `s_is_mount` tells whether a path is
# where one of ours may be mounted, and is defined ahead of it, as are remove.sh and pod-cgroups.sh. OPT is where our programs are, SOCKET that of our containerd.

s_left() {
  find /proc -maxdepth 2 -name exe -lname "$OPT/*" -printf '%h\n' 2>/dev/null | sed 's|^/proc/||'
  # Shims of other runtimes (gVisor, Kata). Docker's are for another namespace of containerd, and those of a cluster in a container see other processes.
  find /proc -maxdepth 2 -name exe -lname '*/containerd-shim-*' -printf '%h\n' 2>/dev/null | while read -r s_p; do
    [ "$s_p/ns/pid" -ef /proc/self/ns/pid ] || continue
    if grep -qszxF "$SOCKET" "$s_p/cmdline" && grep -qszxF k8s.io "$s_p/cmdline"; then echo "${s_p#/proc/}"; fi
  done
  s_in_pods
}
# A pod in the host's own network may have given it an address that another host gets next (kube-vip, keepalived). It has three seconds to take that away.
s_net=$(readlink /proc/self/ns/net)
s_pids=$(for s_p in $(s_in_pods | sort -u); do [ "$(readlink "/proc/$s_p/ns/net")" != "$s_net" ] || echo "$s_p"; done)
kill $s_pids 2>/dev/null || :
s_n=0
for s_p in $s_pids; do
  while [ -e "/proc/$s_p/ns/net" ] && [ $s_n -lt 30 ]; do s_n=$((s_n + 1)); sleep 0.1; done
done
s_n=0
while s_pids=$(s_left | sort -u) && [ -n "$s_pids" ]; do
  s_n=$((s_n + 1))
  if [ $s_n -ge 300 ]; then
    ps -o pid,comm,stat,wchan:32 -p "$(echo $s_pids | tr ' ' ,)" || :
    echo 'these pod processes cannot be killed, possibly because their storage is gone: reboot the host; no cluster component will start again'
    exit 1
  fi
  kill -9 $s_pids 2>/dev/null || :
  sleep 0.1
done
# The server of a volume may be gone, or have been one of these pods. So nothing is asked of a volume (-c, -i), it is detached even so (-l), and what it still has to
# write is waited for only so long: such an umount may never end, and must not hold the run's lock (8). Mounts go along with their parents and peers, or lie
# over each other: the table tells what is left, not exit codes.
s_volumes() { s_mounts | while IFS= read -r s_m; do ! s_is_mount "$s_m" || printf '%s\n' "$s_m"; done; }
s_last=
while s_now=$(s_volumes) && [ -n "$s_now" ]; do
  [ "$s_now" != "$s_last" ] || { printf 'these cannot be unmounted:\n%s\n' "$s_now"; exit 1; }
  s_last=$s_now
  printf '%s\n' "$s_now" | timeout 30 xargs -d '\n' -n 1 -P 0 umount -cil >/dev/null 2>&1 8>&- || :
done
rm -f /run/netns/cni-*
# Shims have their sockets here whatever containerd they are of; nobody listens any more on those of ours.
for s_s in /run/containerd/s/*; do grep -qsF "$s_s" /proc/net/unix || rm -f "$s_s"; done
rmdir /run/netns 2>/dev/null || :
# Where systemd makes the groups of pods, it keeps its slices without them.
systemctl stop kubepods.slice 2>/dev/null || :
s_pod_cgroups -depth -type d -exec rmdir {} +
