# Manages the cgroups of one lab host: GROUP below each mount point in HIERARCHIES, with cgroup VERSION 1 or 2. `enter NAME` moves this
# process into one of the host's cgroups, and `clear_groups` removes those that its machine left behind. All are removed on exit, even after
# a failure, because nothing else would clean up cgroups created after the lab is deleted. WEIGHT is the host's CPU share, as a multiple of
# the kernel's default.

# cgroup v1 needs CPUs and memory nodes set in every new cpuset. v2 delegates controllers one level at a time.
pass_on() {
  if [ "$VERSION" = 1 ]; then
    for file in cpuset.cpus cpuset.mems; do [ ! -e "$1/$file" ] || cat "$1/$file" >"$2/$file"; done
  else
    for controller in $(cat "$1/cgroup.controllers"); do echo "+$controller" >"$1/cgroup.subtree_control" || true; done
  fi
}
enter() {
  for parent in $HIERARCHIES; do
    for part in "$GROUP" "$1"; do
      child="$parent/$part"
      mkdir -p "$child"
      pass_on "$parent" "$child"
      parent="$child"
    done
    echo 0 >"$child/cgroup.procs" || return 1
  done
}
clear_groups() {
  for hierarchy in $HIERARCHIES; do find "$hierarchy/$GROUP" -mindepth 1 -depth -type d -path '*/machine*' -exec rmdir {} +; done
}
leave() {
  for hierarchy in $HIERARCHIES; do
    echo 0 >"$hierarchy/cgroup.procs" || true
    find "$hierarchy/$GROUP" -depth -type d -exec rmdir {} + || true
  done
}

# $1 is the PID of the process that started this script. If it has been killed since, the host is no longer needed.
[ "$PPID" = "$1" ] || exit 0
trap leave EXIT
enter supervisor
for hierarchy in $HIERARCHIES; do
  [ ! -e "$hierarchy/$GROUP/cpu.shares" ] || echo $((1024 * $WEIGHT)) >"$hierarchy/$GROUP/cpu.shares"
  [ ! -e "$hierarchy/$GROUP/cpu.weight" ] || echo $((100 * $WEIGHT)) >"$hierarchy/$GROUP/cpu.weight"
done
