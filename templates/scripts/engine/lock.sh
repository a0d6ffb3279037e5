# Follows heartbeat.sh. Locks the host for one run, for as long as the operator is connected. Prints `locked STAMP`, or `held` and the
# holder. A holder that has been silent for SILENT seconds is probably gone, so the script waits up to GIVE_UP seconds for its lock.
# Processes left by an interrupted run are killed first, except package managers, which get up to ten minutes before the script prints
# `busy`. While waiting, it repeatedly prints `silent` or `waiting` and expects a reply; without one it prints `lapsed` and exits. The input
# line `stop` prevents the run's scripts from starting further steps.
#
# Requires `s_disarm` and `s_stamp`, which prints the stamp. ID identifies the run, and HOLDER describes its owner for messages. RUN and VAR
# are Slipway's directories. INCOMING and GIVING hold the archives of one run; leftovers of an interrupted run are removed.

umask 077
answered() { echo "$1"; s_next_word >/dev/null; }
outwait() {
  until flock -w 1 9; do
    [ $(($(date +%s) - now)) -lt "$GIVE_UP" ] || return 1
    answered silent || { echo lapsed; exit 1; }
  done
}
take() {
  mkdir -p "$RUN/running" || exit 1
  exec 9>>"$RUN/lock" || exit 1
  ! flock -n 9 || return 0
  now=$(date +%s)
  heard=$(stat -c %Y "$RUN/beat" 2>/dev/null || echo "$now")
  [ $((now - heard)) -ge "$SILENT" ] && outwait || { printf 'held %s\n' "$(cat "$RUN/holder")"; exit 0; }
}
# Retry if the lock file was deleted, which a holder does when it leaves nothing of Slipway on the host.
while take; [ "$(stat -Lc %h /proc/self/fd/9)" = 0 ]; do :; done
mkdir -p "$VAR/before" || exit 1
: >"$RUN/beat"
printf '%s\n' "$HOLDER" >"$RUN/holder"
printf '%s\n' "$ID" >"$RUN/token"
# A script that has just started may not have written its process group yet. The kill builtin of dash does not accept --.
end_all() {
  for f in "$RUN"/running/*; do
    [ -e "$f" ] || continue
    read -r group what started <"$f"
    case $group in '' | *[!0-9]* | 0 | 1) continue ;; esac
    # The ID of a process group may be reused after the group has exited, but not while it has members.
    case $(cut -d ' ' -f 22 /proc/"$group"/stat 2>/dev/null) in '' | "$started") ;; *) continue ;; esac
    [ "$what" = wait ] || kill -"$1" -"$group" 2>/dev/null
  done
}
leave() { rm -f "$RUN/holder" "$RUN/token"; }
end_all TERM
exec 8>>"$RUN/steps"
flock -w 5 8 || {
  end_all KILL
  deadline=$(($(date +%s) + 600))
  until flock -w 1 8; do
    [ "$(date +%s)" -lt "$deadline" ] || { leave; echo busy; exit 1; }
    answered waiting || { leave; echo lapsed; exit 1; }
    : >"$RUN/beat"
  done
}
exec 8>&-
rm -rf "$RUN"/running/* "$RUN"/input.* "$RUN/stop" "$INCOMING" "$GIVING"
# The script of an earlier change may have been killed. Its saved files become outdated as soon as this run changes the host.
s_disarm

printf 'locked %s\n' "$(s_stamp)"
while word=$(s_next_word); do
  [ "$word" != stop ] || : >"$RUN/stop"
  : >"$RUN/beat"
done
leave
# Clean up if nothing of Slipway is on the host, because it was reset or never changed.
[ -e "$VAR/owned" ] || { rmdir "$VAR/before" "$VAR"; [ -e "$VAR/journal.ndjson" ] || rm -rf "$RUN"; } 2>/dev/null
