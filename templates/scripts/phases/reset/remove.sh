# `s_remove PATH` deletes a path, and `s_clear PATH` what is in a directory, but for the paths that are lines of the file `s_spared`. Neither goes into what is mounted
# below: a bind mount may be of the same file system, where rm would see no border. A directory that is a mount point itself is cleared.
# `s_mounts` prints the mount points, and asks none of them anything; proc(5) has the escapes. Where a directory above ours is a link, it prints them by our name too.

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
