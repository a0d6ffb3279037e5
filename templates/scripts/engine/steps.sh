# Begins every script that does steps on a host: the functions that they use, and the lock that a later run waits for. It refuses to start when another
# run has taken the host over. What a step prints is passed on; what follows @TOKEN in a line reports.
#
#   own PATH          keeps what was there before we first wrote, but where all is ours: a delivery may have made the directory a moment ago
#   claim PATH...     owns at once those of them that are not there, with one flush for all; where it fails, `own` will say why
#   vacate PATH       makes room where an empty directory has taken the place of something of ours
#   note LIST ENTRY   keeps a fact of before for reset
#
# What reset needs is on the disk before the change that it tells of is made: a kernel may write the two in any order, and half a minute apart. The list of what
# was done is flushed once, at the end; on ext4 and XFS that takes along all names which were given before on the same file system.
#
# ID is the run. WAIT is `wait` where a later run has to let this one finish, and `end` where it may end it. RUN, VAR and OPT are our directories, RECORD
# is the list of what was done, and VERSION that of this Slipway, which the host keeps for older ones to see.

exec 2>&1
umask 022
s_report() { printf '@%s %s %s\n' "$TOKEN" "$1" "$2"; }
exec 8>>"$RUN/steps"
flock -sn 8 && read -r s_x 2>/dev/null <"$RUN/token" && [ "$s_x" = "$ID" ] || { s_report displaced 0; exit 0; }
read -r s_x s_x s_x s_x s_group s_x </proc/$$/stat
# Its 22nd word is when the group's leader was started: proc_pid_stat(5).
s_announce() { printf '%s %s %s\n' "$s_group" "$WAIT" "${22-}" >"$RUN/running/$$"; }
read -r s_stat </proc/"$s_group"/stat
s_announce $s_stat
# That of uutils flushes every file system, whatever file it is given (uutils/coreutils issue 14591); Ubuntu has GNU's beside it.
s_sync=sync
! command -v gnusync >/dev/null || { s_sync=gnusync; sync() { gnusync "$@"; }; }
trap 'sync "$RECORD" 2>/dev/null; rm -f "$RUN/running/$$"' EXIT
# A disk that fills up may take a part of a line. Reset would remove what that names: /usr/local, of /usr/local/bin/kubectl.
s_append() {
  if printf '%s\n' "$2" >>"$1"; then sync "$1"; return; fi
  [ -z "$(tail -c 1 "$1")" ] || truncate -s "-$(tail -n 1 "$1" | wc -c)" "$1"
  return 1
}
s_duplicate() { cp -a "$1" "$2" && find "$2" -maxdepth 0 -type f -exec $s_sync {} +; }
s_owned="|$(tr '\n' '|' <"$VAR/owned" 2>/dev/null)"
own() {
  case "$s_owned" in *"|$1|"*) return 0 ;; esac
  case $1 in "$OPT"/*) s_append "$VAR/owned" "$1"; return 0 ;; esac
  if [ "$1" = "$OPT" ]; then
    # What is ours there is known by its name. A delivery may just have made it: then there is nothing to put back.
    s_b=$(stat -Lc '%a %u:%g' "$1" 2>/dev/null) || :
    case $s_b in '' | '755 0:0') ;; *) s_append "$VAR/before/directories" "$s_b $1" ;; esac
  elif [ -d "$1" ] && [ ! -L "$1" ]; then
    s_append "$VAR/before/directories" "$(stat -c '%a %u:%g' "$1") $1"
    if [ -z "$(ls -A "$1")" ]; then s_append "$VAR/before/empty" "$1"; else s_append "$VAR/before/entries" "$(find "$1/" -maxdepth 1)"; fi
  elif [ -e "$1" ] || [ -L "$1" ]; then s_b="$VAR/before/files$1"; mkdir -p "${s_b%/*}"; rm -rf "$s_b"; s_duplicate "$1" "$s_b"; fi
  s_append "$VAR/owned" "$1"
}
claim() {
  s_lines='' s_claimed=''
  for s_p; do
    case "$s_owned" in *"|$s_p|"*) continue ;; esac
    [ -e "$s_p" ] || [ -L "$s_p" ] || s_claimed="$s_claimed$s_p|" s_lines="${s_lines:+$s_lines
}$s_p"
  done
  [ -z "$s_lines" ] || ! s_append "$VAR/owned" "$s_lines" 2>/dev/null || s_owned=$s_owned$s_claimed
}
vacate() {
  [ -d "$1" ] && [ ! -L "$1" ] || return 0
  case "$s_owned" in *"|$1|"*) rmdir "$1" && return 0 ;; esac
  echo "$1 is a directory: move it away"
  return 1
}
s_is_noted() {
  [ ! -f "$1" ] || while IFS= read -r s_noted; do case $s_noted in "$2" | "$2"[=\ ]*) return 0 ;; esac; done <"$1"
  return 1
}
# Wherever systemd reads units of the system from, those that it generates too: systemd.unit(5), Unit File Load Path.
s_has_unit_file() {
  for s_at in /etc/systemd/*/"$1" /run/systemd/*/"$1" /usr/local/lib/systemd/*/"$1" /usr/lib/systemd/*/"$1" /lib/systemd/*/"$1"; do
    [ ! -e "$s_at" ] && [ ! -L "$s_at" ] || return 0
  done
  return 1
}
note() {
  s_f=$VAR/before/$1; s_e=$2
  ! s_is_noted "$s_f" "${s_e%%=*}" || return 0
  if [ "$1" = units ] && s_has_unit_file "$2"; then
    s_was=$(systemctl is-enabled "$2" 2>/dev/null) || :
    # What has no file cannot be started again.
    case $s_was in '' | not-found) ;; *) s_e="$s_e $s_was $(systemctl is-active "$2" 2>/dev/null)" || : ;; esac
  fi
  s_append "$s_f" "$s_e"
}
s_log() { [ ! -d "$VAR/before" ] || printf '{"run":"%s","step":"%s","result":"%s"}\n' "$ID" "$1" "$2" >>"$VAR/journal.ndjson"; }
s_sign() { read -r s_x <"$VAR/version" && [ "$s_x" = "$VERSION" ] || echo "$VERSION" >"$VAR/version"; }
s_change=
s_unless_stopped() { [ ! -e "$RUN/stop" ] || { s_report stopped "$1"; exit 0; }; }
s_begin() {
  [ -n "$s_change" ] || s_unless_stopped "$1"
  s_log "$2" started; s_report started "$1"
}
s_end() {
  [ "$2" = 0 ] || { s_log "$3" failed; [ -z "$s_change" ] || s_undo "$1"; s_report failed "$1"; exit 0; }
  [ -z "$s_change" ] || s_list "done" "$1"
  [ ! -d "$VAR/before" ] || { printf '%s %s\n' "$4" "$3" >>"$RECORD"; s_sign 2>/dev/null; }
  s_log "$3" done; s_report done "$1"
}
