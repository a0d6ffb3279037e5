# Prints `@forgotten NAMESPACE_NAME_UID` for each pod with processes of a container that containerd has no bundle for in TASKS. That is what is left when its
# files are deleted while pods run: the kubelet starts them a second time, on the same volumes.

s_is_known() {
  # The link leads from what containerd has in /run to what it has on the disk.
  for s_tasks in $TASKS; do [ ! -e "$s_tasks/$1/work" ] || return 0; done
  return 1
}
# By the names of cgroups, as both drivers make them. What lies below that of a container is its own business.
printf '%s\n' /proc/[0-9]*/cgroup | xargs grep -sH -m 1 ':/kubepods' |
  sed -nE 's#^([^:]*):[^/]*/kubepods[a-z./-]*pod([0-9a-f_-]{32,36})(/|\.slice/cri-containerd-)([0-9a-f]{64})(\.scope)?(/.*)?$#\4 \2 \1#p' |
  tr _ - | sort -u -k 1,1 | while read -r s_id s_uid s_process; do
  # One that has ended meanwhile is rightly forgotten.
  if s_is_known "$s_id" || ! grep -qsF "$s_id" "$s_process"; then continue; fi
  for s_logs in /var/log/pods/*_"$s_uid"; do echo "@forgotten ${s_logs##*/}"; done
done | sort -u
