# Removes what is left of pods: their processes, mounts, network namespaces and cgroups outlive the runtime. Requires remove.sh,
# pod-cgroups.sh, `s_is_mount`, which succeeds for a path that may be one of the cluster's mounts, and `s_shims`, which prints the runtime's
# own processes for pods. OPT is Slipway's installation directory.

s_left() {
  find /proc -maxdepth 2 -name exe -lname "$OPT/*" -printf '%h\n' 2>/dev/null | sed 's|^/proc/||'
  s_shims
  s_in_pods
}
# A hostNetwork pod (kube-vip, keepalived) may have added an address that moves to another host next. Give it three seconds to remove it.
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
# A volume's server may be gone, or may have been one of these pods. So umount does not access the volume (-c, -i) and detaches it lazily
# (-l), and pending writes get a time limit. Such an umount may hang forever, so it must not inherit the run's lock (descriptor 8). Mounts
# may disappear with their parents and peers, or be stacked, so progress is judged by the mount table instead of exit codes.
s_volumes() { s_mounts | while IFS= read -r s_m; do ! s_is_mount "$s_m" || printf '%s\n' "$s_m"; done; }
s_last=
while s_now=$(s_volumes) && [ -n "$s_now" ]; do
  [ "$s_now" != "$s_last" ] || { printf 'these cannot be unmounted:\n%s\n' "$s_now"; exit 1; }
  s_last=$s_now
  printf '%s\n' "$s_now" | timeout 30 xargs -d '\n' -n 1 -P 0 umount -cil >/dev/null 2>&1 8>&- || :
done
# With the systemd cgroup driver, the slices would outlive their cgroups.
systemctl stop kubepods.slice 2>/dev/null || :
s_pod_cgroups -depth -type d -exec rmdir {} +
