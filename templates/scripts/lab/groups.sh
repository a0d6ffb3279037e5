# Control groups of one host: GROUP below each of HIERARCHIES (their mount points), in VERSION 1 or 2. `enter NAME` puts this process into one of its groups,
# `clear_groups` removes those that its machine has left. In the end all are gone; also when it fails half-way: nobody else would look for groups that are made
# after the lab is gone. WEIGHT is its share of the processors, as a multiple of the kernel's default.

# v1 wants processors and memory nodes named in every new cpuset; v2 hands controllers down one level at a time.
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

# Whoever starts this gives its process: if that was killed meanwhile, the host is not wanted any more.
[ "$PPID" = "$1" ] || exit 0
trap leave EXIT
enter supervisor
for hierarchy in $HIERARCHIES; do
  [ ! -e "$hierarchy/$GROUP/cpu.shares" ] || echo $((1024 * $WEIGHT)) >"$hierarchy/$GROUP/cpu.shares"
  [ ! -e "$hierarchy/$GROUP/cpu.weight" ] || echo $((100 * $WEIGHT)) >"$hierarchy/$GROUP/cpu.weight"
done
