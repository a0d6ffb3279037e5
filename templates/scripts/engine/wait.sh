# Follows steps.sh, for steps that wait. `s_wait SECONDS RESTARTS UNIT...` polls `s_condition`, which the caller defines, until it succeeds.
# Polling on the host avoids round trips. It fails after SECONDS, after the units have restarted RESTARTS times, or immediately if the
# condition exits with 99. It then prints the condition's last output and the units' last log lines.
#
# The caller also defines `s_meanwhile UNIT...`, which waits between two polls. If it fails, `s_wait` sleeps instead.

s_restarts() { systemctl show -p NRestarts "$@" | awk -F= '{ n += $2 } END { print n + 0 }'; }
# Sets s_clock, in hundredths of a second. Uses only builtins, because polls are frequent and the host is busy.
s_tick() { read -r s_up s_x </proc/uptime; s_clock=$(( ${s_up%.*} * 100 + 1${s_up#*.} )); }
# Waits up to four seconds for those of the units that systemd is starting. `systemctl start` blocks on a start that is in progress.
s_follow_starts() {
  set -- $(systemctl list-jobs --no-legend --full "$@")
  s_starting=''
  while [ $# -ge 4 ]; do [ "$3 $4" != 'start running' ] || s_starting="$s_starting $2"; shift 4; done
  [ -n "$s_starting" ] && { timeout --foreground 4 systemctl start --job-mode=fail $s_starting >/dev/null 2>&1 || [ $? = 124 ]; }
}
s_wait() {
  s_seconds=$1 s_most=$2; shift 2
  s_often='the unit keeps crashing'
  # Counting restarts costs systemd time, and most waits end within two seconds. The first count is therefore delayed until then, unless a
  # change may need to be rolled back.
  s_before=${s_change:+$(s_restarts "$@")}
  s_tick
  s_end=$((s_clock + s_seconds * 100)) s_counted=$s_clock
  until s_out=$(exec 2>&1 </dev/null; s_condition); do
    case $? in 99) s_why='waiting longer will not help' ;; *) s_why='' ;; esac
    s_began=$s_clock
    s_tick
    [ "$s_clock" -lt "$s_end" ] || s_why="timed out after $s_seconds s"
    if [ $((s_clock - s_counted)) -ge 200 ]; then
      s_counted=$s_clock
      s_count=$(s_restarts "$@")
      [ $((s_count - ${s_before:=$s_count})) -lt "$s_most" ] || s_why=$s_often
    fi
    if [ -n "$s_why" ]; then
      printf '%s\n' "$s_out" "$s_why"
      for s_unit in "$@"; do
        case $s_out in
          *"$s_unit"*) ;;
          # A unit in a crash loop may be active at this moment.
          *) ! systemctl is-active --quiet "$s_unit" || { [ "$s_why" = "$s_often" ] && [ "$(s_restarts "$s_unit")" != 0 ]; } || continue ;;
        esac
        echo "$s_unit is $(systemctl is-active "$s_unit"), restarted $(systemctl show -P NRestarts "$s_unit") times; its last log lines:"
        # Enough for the error and the stack trace and next start that follow it. Only 400 lines are kept in total.
        journalctl --no-pager -q -o short-iso -n "$(($# > 4 ? 40 : 80))" -u "$s_unit" || :
      done
      exit 1
    fi
    # Pause twice as long as the poll took, between 0.1 and 1 s, so that polling does not starve the awaited process on a slow host.
    s_pause=$((2 * (s_clock - s_began)))
    s_meanwhile "$@" || sleep "0.$((s_pause < 10 ? 10 : s_pause > 99 ? 99 : s_pause))"
    s_tick
  done
}
