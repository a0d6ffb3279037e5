# Behind steps.sh, for steps that wait: `s_wait SECONDS RESTARTS UNIT...` waits until `s_condition` holds, which is defined ahead of it. It waits on the
# host, where a look costs no round trip. The last look's words are the explanation of a failure. It gives up after that many seconds, or when the units were
# restarted so many times meanwhile, or at once when the condition exits with 99, and shows their last words.
#
# `s_meanwhile UNIT...` is defined ahead of it too: it passes the time between two looks, or fails and leaves that to a pause.

s_restarts() { systemctl show -p NRestarts "$@" | awk -F= '{ n += $2 } END { print n + 0 }'; }
# Sets s_clock, in hundredths of a second. Looks are many, on hosts that have better to do: no program is started for what the shell knows.
s_tick() { read -r s_up s_x </proc/uptime; s_clock=$(( ${s_up%.*} * 100 + 1${s_up#*.} )); }
# Ends when those of them that systemd is starting have come up, or after four seconds. To order a start that is under way is to wait for it.
s_follow_starts() {
  set -- $(systemctl list-jobs --no-legend --full "$@")
  s_starting=''
  while [ $# -ge 4 ]; do [ "$3 $4" != 'start running' ] || s_starting="$s_starting $2"; shift 4; done
  [ -n "$s_starting" ] && { timeout --foreground 4 systemctl start --job-mode=fail $s_starting >/dev/null 2>&1 || [ $? = 124 ]; }
}
s_wait() {
  s_seconds=$1 s_most=$2; shift 2
  s_often='the unit keeps crashing'
  # A count is work for systemd, and most waits are over within two seconds: the first one comes then, unless a change may have to be put back.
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
          # One that ends again and again may run for this very moment.
          *) ! systemctl is-active --quiet "$s_unit" || { [ "$s_why" = "$s_often" ] && [ "$(s_restarts "$s_unit")" != 0 ]; } || continue ;;
        esac
        echo "$s_unit is $(systemctl is-active "$s_unit"), restarted $(systemctl show -P NRestarts "$s_unit") times; its last log lines:"
        # Enough for a stack trace and the next start, which come after the line that explains; of all together 400 lines are kept.
        journalctl --no-pager -q -o short-iso -n "$(($# > 4 ? 40 : 80))" -u "$s_unit" || :
      done
      exit 1
    fi
    # Twice as long as the look took, from a tenth of a second to a whole one: on a slow host, looks would take the processor from what they wait for.
    s_pause=$((2 * (s_clock - s_began)))
    s_meanwhile "$@" || sleep "0.$((s_pause < 10 ? 10 : s_pause > 99 ? 99 : s_pause))"
    s_tick
  done
}
