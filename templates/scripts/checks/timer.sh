# Prints `schedule STATE` with the sub-state of TIMER, and `missing PATH` for each of FILES that is absent or empty. A masked unit counts as empty.

echo "schedule $(systemctl show -P SubState "$TIMER")"
for s_f in $FILES; do [ -s "$s_f" ] || echo "missing $s_f"; done
