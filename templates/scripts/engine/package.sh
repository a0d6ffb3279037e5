# Follows steps.sh, for steps that install packages. `s_install NAME...` runs `s_packages`, which the caller defines, and prints its output
# on failure. The output goes to a file, because a package manager aborts halfway if a lost connection closes its output.
#
# Automatic updates can hold dpkg's lock for minutes after a host's first boot. The holder is reported on a line with the prefix WAITS. RUN
# is Slipway's runtime directory.

s_tell_holder() {
  s_lock=$(stat -c :%i /var/lib/dpkg/lock-frontend 2>/dev/null) &&
    s_pid=$(awk -v inode="$s_lock" 'substr($6, length($6) - length(inode) + 1) == inode { print $5; exit }' /proc/locks) && [ -n "$s_pid" ] &&
    echo "$WAITS$(cat "/proc/$s_pid/comm") (process $s_pid), which is installing packages" || :
}
s_install() {
  for s_n in "$@"; do note packages "$s_n"; done
  s_tell_holder
  set +e
  ( set -e; s_packages ) >"$RUN/packages.log" 2>&1
  s_code=$?
  [ $s_code = 0 ] || cat "$RUN/packages.log"
  exit $s_code
}
