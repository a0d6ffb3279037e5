# Prints how the scheduled backups of a host go: see BACKUP_PROBE.
#
# TIMER, whose file is TIMER_FILE, starts SERVICE, which notes in RESULTS what came of it. RECIPIENTS has the keys that backups are for; COPIES has the state directory.

[ -e "$TIMER_FILE" ] || exit
echo "timer $(systemctl is-active "$TIMER")"
s_service=$(systemctl is-active "$SERVICE")
echo "service $s_service"
if [ "$s_service" = failed ] && [ ! -s "$RESULTS/failure" ]; then
  s_begun=$(TZ=UTC systemctl show --value -p ExecMainStartTimestamp "$SERVICE")
  echo "failure $(date -d "$s_begun" +%s) it could not note why, as on a full disk"
fi
for s_r in success failure; do sed "s/^/$s_r /;q" "$RESULTS/$s_r" 2>/dev/null; done
set -- "$COPIES"/*.age
if [ ! -e "$1" ] || [ "$(grep -v '^#' "$RECIPIENTS" | sort)" != "$(sort "$COPIES/recipients" 2>/dev/null)" ]; then echo 'state behind'; fi
