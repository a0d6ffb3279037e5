# `s_remove PATH` deletes a path. `s_clear PATH` deletes a directory's contents, except the paths listed in the file `s_spared`. Neither
# descends into mounts, including bind mounts of the same file system, which rm cannot detect. A directory that is itself a mount point is
# emptied. `s_mounts` prints the mount points without accessing them; see proc(5) for the escapes. If a parent of Slipway's directories is a
# symlink, mount points are also printed under the link's path.

s_points() { cut -d ' ' -f 2 /proc/self/mounts | sed 's/\\040/ /g; s/\\011/\t/g; s/\\134/\\/g'; }
s_mounts() {
  s_points
  for s_d in /opt /var/lib /var/log; do
    s_to=$(readlink -f $s_d) && [ "$s_to" != $s_d ] || continue
    s_points | while IFS= read -r s_m; do case $s_m in "$s_to"/*) printf '%s\n' "$s_d${s_m#"$s_to"}" ;; esac; done
  done
}
s_mounted="|$(s_mounts | tr '\n' '|')"
s_spared=/dev/null
s_directory() { [ -d "$1" ] && [ ! -L "$1" ]; }
s_remove() { case $s_mounted in *"|$1|"* | *"|$1/"*) s_clear "$1" ;; *) rm -rf --one-file-system -- "$1" ;; esac; }
s_clear() {
  s_directory "$1" || return 0
  for s_e in "$1"/* "$1"/.[!.]* "$1"/..?*; do
    case $s_mounted in *"|$s_e|"*) continue ;; esac
    [ "${s_e##*/}" = lost+found ] || grep -qsxF -e "$s_e" "$s_spared" || s_remove "$s_e"
  done
}
