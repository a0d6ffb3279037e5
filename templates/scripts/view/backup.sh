# Prints the status of a host's scheduled backups: see BACKUP_PROBE.
#
# TIMER, whose unit file is TIMER_FILE, starts SERVICE, which records its outcome in RESULTS. RECIPIENTS lists the keys that backups are
# encrypted to. COPIES holds the copy of the state directory.

[ -e "$TIMER_FILE" ] || exit
echo "timer $(systemctl is-active "$TIMER")"
s_service=$(systemctl is-active "$SERVICE")
echo "service $s_service"
if [ "$s_service" = failed ] && [ ! -s "$RESULTS/failure" ]; then
  s_begun=$(TZ=UTC systemctl show --value -p ExecMainStartTimestamp "$SERVICE")
  echo "failure $(date -d "$s_begun" +%s) the cause could not be recorded; the disk may be full"
fi
for s_r in success failure; do sed "s/^/$s_r /" "$RESULTS/$s_r" 2>/dev/null; done
# The last run that this host completed or left to another member; without one, systemd's stamp dates from the start of the timer.
s_last=$(cat "$RESULTS/success" "$RESULTS/skipped" 2>/dev/null | cut -d ' ' -f 1 | sort -n | tail -n 1)
[ -n "$s_last" ] || s_last=$(stat -c %Y "/var/lib/systemd/timers/stamp-$TIMER" 2>/dev/null)
s_due=$(systemd-analyze calendar --base-time="@$s_last" "$(sed -n 's/^OnCalendar=//p' "$TIMER_FILE")" 2>/dev/null |
  sed -nE 's/^ *(Next elapse|\(in UTC\)): (.* UTC)$/\2/p')
[ -z "$s_due" ] || echo "due $(date -d "$s_due" +%s)"
set -- "$COPIES"/*.age
[ -e "$1" ] || echo 'state missing'
if [ ! -e "$1" ] || [ "$(grep -v '^#' "$RECIPIENTS" | sort)" != "$(sort "$COPIES/recipients" 2>/dev/null)" ]; then echo 'state behind'; fi
