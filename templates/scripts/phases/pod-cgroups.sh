# `s_pod_cgroups EXPRESSION...` is find(1) in the cgroups of this host's pods, in both versions and with both drivers; `s_in_pods` prints their processes. Those of
# a cluster in a container (kind, k3d) have the same names, further down.

s_pod_cgroups() {
  s_hierarchies='/sys/fs/cgroup/*'
  [ ! -e /sys/fs/cgroup/cgroup.controllers ] || s_hierarchies=/sys/fs/cgroup
  for s_h in $s_hierarchies; do find "$s_h/kubepods" "$s_h/kubepods.slice" "$@" 2>/dev/null || :; done
}
s_in_pods() { s_pod_cgroups -name cgroup.procs -exec cat {} +; }
