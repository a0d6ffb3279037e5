# `s_pod_cgroups EXPRESSION...` runs find(1) in the cgroups of this host's pods, for both cgroup versions and both drivers. `s_in_pods`
# prints their PIDs. A cluster inside a container (kind, k3d) uses the same names deeper in the tree, and is not matched.

s_pod_cgroups() {
  s_hierarchies='/sys/fs/cgroup/*'
  [ ! -e /sys/fs/cgroup/cgroup.controllers ] || s_hierarchies=/sys/fs/cgroup
  for s_h in $s_hierarchies; do find "$s_h/kubepods" "$s_h/kubepods.slice" "$@" 2>/dev/null || :; done
}
s_in_pods() { s_pod_cgroups -name cgroup.procs -exec cat {} +; }
