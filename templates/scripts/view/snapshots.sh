# Prints the state of TIMER, if TIMER_FILE is installed, and the snapshots in DIRECTORY: see SNAPSHOTS_PROBE.

[ ! -e "$TIMER_FILE" ] || echo "timer $(systemctl is-active "$TIMER")"
[ ! -d "$DIRECTORY" ] || find "$DIRECTORY/" -maxdepth 1 -type f -name '*.db' -size +0 -printf 'snapshot %f %s\n'
