# The start of every script that runs steps on a host. Defines the shared functions and takes the lock that a later run waits for. It
# refuses to start if another run has taken over the host. Step output is passed through; text after @TOKEN on a line is a status report.
#
#   own PATH          saves the original before the first write, except in OPT, where a delivery may have just created the directory
#   claim PATH...     owns all of the paths that do not exist yet, with a single flush; if that fails, `own` reports why
#   vacate PATH       removes an empty directory that has taken the place of a managed path
#   note LIST ENTRY   records a fact about the host's original state, for reset
#
# What reset needs is flushed before the change that it describes, because the kernel may write the two in any order and 30 s apart. The
# list of completed steps is flushed once, at the end. On ext4 and XFS, that also persists all earlier directory entries of the same file
# system.
#
# ID identifies the run. WAIT is `wait` if a later run must let this script finish, and `end` if it may kill it. RUN, VAR and OPT are
# Slipway's directories, and RECORD is the list of completed steps. VERSION is Slipway's version, which is stored on the host so that older
# versions can detect it.

exec 2>&1
umask 022
s_report() { printf '@%s %s %s\n' "$TOKEN" "$1" "$2"; }
exec 8>>"$RUN/steps"
flock -sn 8 && read -r s_x 2>/dev/null <"$RUN/token" && [ "$s_x" = "$ID" ] || { s_report displaced 0; exit 0; }
read -r s_x s_x s_x s_x s_group s_x </proc/$$/stat
# Field 22 is the start time of the process group's leader: proc_pid_stat(5).
s_announce() { printf '%s %s %s\n' "$s_group" "$WAIT" "${22-}" >"$RUN/running/$$"; }
read -r s_stat </proc/"$s_group"/stat
s_announce $s_stat
# sync from uutils flushes every file system even when given a file (uutils/coreutils issue 14591). Ubuntu also ships GNU's as gnusync.
s_sync=sync
! command -v gnusync >/dev/null || { s_sync=gnusync; sync() { gnusync "$@"; }; }
trap 'sync "$RECORD" 2>/dev/null; rm -f "$RUN/running/$$"' EXIT
# Remove a partial line written to a full disk. Otherwise reset would delete the truncated path, such as /usr/local instead of
# /usr/local/bin/kubectl.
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
    # Slipway's entries in OPT are recognized by name. A delivery may have just created the directory, which leaves nothing to restore.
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
# Searches all of systemd's system unit directories, including generated ones: systemd.unit(5), Unit File Load Path.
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
    # A unit without a file cannot be started again, so its state is not recorded.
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
