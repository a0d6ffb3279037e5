# Behind heartbeat.sh: takes the host for one run, and keeps it while the operator is there. Prints `locked STAMP`, or `held` and who holds it. A holder that
# was silent for SILENT seconds is probably gone, and waited for, GIVE_UP seconds at most. What a lost run may have left running is ended first; package
# managers are waited for, ten minutes at most (then it prints `busy`): meanwhile it prints `silent` or `waiting` again and again, and goes on when that is
# answered (else it prints `lapsed`). The line `stop` has the run's scripts begin no further step.
#
# `s_disarm` and `s_stamp`, which prints the stamp, are defined ahead of it. ID is the run, and HOLDER says whose it is, for people. RUN and VAR are our directories;
# INCOMING and GIVING have the archives of one run, and are emptied of what a lost one has left.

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
# A holder that leaves nothing of ours on the host takes the file with him.
while take; [ "$(stat -Lc %h /proc/self/fd/9)" = 0 ]; do :; done
mkdir -p "$VAR/before" || exit 1
: >"$RUN/beat"
printf '%s\n' "$HOLDER" >"$RUN/holder"
printf '%s\n' "$ID" >"$RUN/token"
# A script that has only just begun may not have written its group yet; dash's kill takes no --.
end_all() {
  for f in "$RUN"/running/*; do
    [ -e "$f" ] || continue
    read -r group what started <"$f"
    case $group in '' | *[!0-9]* | 0 | 1) continue ;; esac
    # The number of a group that has ended may be somebody else's by now; while it has members it is not given away.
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
# The script of an earlier change may have been killed. What it kept is outdated as soon as this run changes the host.
s_disarm

printf 'locked %s\n' "$(s_stamp)"
while word=$(s_next_word); do
  [ "$word" != stop ] || : >"$RUN/stop"
  : >"$RUN/beat"
done
leave
# Nothing of ours is on the host: it was reset, or never touched.
[ -e "$VAR/owned" ] || { rmdir "$VAR/before" "$VAR"; [ -e "$VAR/journal.ndjson" ] || rm -rf "$RUN"; } 2>/dev/null
