#!/bin/sh
# Works around two limits of containers: nspawn mounts cgroup v1 controllers read-only, and sysctls outside net.* are shared with the
# machine. The kubelet and administrators write some of those sysctls, so each host gets private copies and cannot affect the machine or
# another host.

set -eu
awk '$3 == "cgroup" { print $2 }' /proc/self/mounts | while read -r directory; do
  mount -o remount,bind,rw "$directory"
done
# Without this every mount below /proc/sys appears twice, and the kubelet reads all of them often.
mount --make-rprivate /proc
mkdir -p /run/slipway-lab/sysctl
for key in \
  vm/overcommit_memory vm/overcommit_ratio vm/panic_on_oom vm/max_map_count vm/swappiness vm/min_free_kbytes \
  kernel/panic kernel/panic_on_oops kernel/pid_max kernel/threads-max kernel/keys/root_maxkeys kernel/keys/root_maxbytes \
  kernel/sysrq kernel/core_pattern kernel/core_uses_pid kernel/printk \
  fs/file-max fs/nr_open fs/aio-max-nr fs/protected_fifos fs/protected_hardlinks fs/protected_regular fs/protected_symlinks \
  fs/inotify/max_user_instances fs/inotify/max_user_watches fs/inotify/max_queued_events
do
  [ -e "/proc/sys/$key" ] || continue
  copy="/run/slipway-lab/sysctl/$(echo "$key" | tr / .)"
  cat "/proc/sys/$key" > "$copy"
  mount --bind "$copy" "/proc/sys/$key"
done
# The effective limit is the one that the lab raised on the machine. Hosts see a value that is enough for a container but lower than an
# installation sets, so that reset has to restore it.
echo 1024 > /run/slipway-lab/sysctl/fs.inotify.max_user_instances
