# Prints `@forgotten NAMESPACE_NAME_UID` for each pod with a running container that has no containerd bundle in TASKS. This happens when
# containerd's files are deleted while pods run. The kubelet then starts the pods a second time, on the same volumes.

s_is_known() {
  # `work` is a link from containerd's state in /run to its data on disk.
  for s_tasks in $TASKS; do [ ! -e "$s_tasks/$1/work" ] || return 0; done
  return 1
}
# Finds containers by cgroup name, for both cgroup drivers. Cgroups nested inside a container's are ignored.
printf '%s\n' /proc/[0-9]*/cgroup | xargs grep -sH -m 1 ':/kubepods' |
  sed -nE 's#^([^:]*):[^/]*/kubepods[a-z./-]*pod([0-9a-f_-]{32,36})(/|\.slice/cri-containerd-)([0-9a-f]{64})(\.scope)?(/.*)?$#\4 \2 \1#p' |
  tr _ - | sort -u -k 1,1 | while read -r s_id s_uid s_process; do
  # Skip a container that has exited in the meantime.
  if s_is_known "$s_id" || ! grep -qsF "$s_id" "$s_process"; then continue; fi
  for s_logs in /var/log/pods/*_"$s_uid"; do echo "@forgotten ${s_logs##*/}"; done
done | sort -u
