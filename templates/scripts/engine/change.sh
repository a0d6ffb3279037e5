# Behind steps.sh, for steps that replace what serves: what they replace is kept until the last of them is done, and put back when one fails.
# A script that nobody listens to any more goes on, and so do the programs that it starts; what fails to tell of itself is put back like anything
# else that fails. With each change come `s_again`, which looks whether what was put back serves, `s_irreversible`, whether it is too late for that, and
# `s_indispensable`, whether something that is due to be restarted for it cannot be spared.
#
# `s_open INDEX CHANGE UNIT...` begins one, which is about these units. `s_recall STEP...` then saves what the record says of its steps.
# kept.sh and disarm.sh come ahead of this file.
#
# KEPT is the directory for what is kept; RECORD is the list of what was done, where NEVER stands for the digest of what was not.

trap '' PIPE HUP
s_open() {
  s_unless_stopped "$1"
  s_change=$2; shift 2
  rm -rf "$KEPT"; mkdir -p "$KEPT" || exit 1
  for s_f in paths units running record "done"; do : >"$KEPT/$s_f"; done
  : >>"$RECORD"
  for s_u in "$@"; do
    case $(systemctl is-active "$s_u") in
      active | reloading) s_list running "$s_u $(s_invocation "$s_u")" ;;
      # Nobody can tell what it will start from.
      activating | deactivating) s_list running "$s_u none" ;;
    esac
  done
}
s_close() { s_change=; s_disarm; rm -rf "$KEPT"; }
# By tee, which names a full disk: the shell calls it an I/O error.
s_list() { s_to=$1; shift; printf '%s\n' "$@" | tee -a "$KEPT/$s_to" >/dev/null; }
s_keep() {
  case $(stat -c %F "$1" 2>/dev/null) in '' | directory) ;; *) mkdir -p "$KEPT/files${1%/*}"; s_duplicate "$1" "$KEPT/files$1" ;; esac
  s_list paths "$1"
  sync "$KEPT/paths"
}
s_invocation() { systemctl show -p InvocationID "$1"; }
# A daemon may have ended before its turn, as a scheduler does without its API server: systemd has then started it with what was new.
s_restarted() {
  while read -r s_u s_was; do
    grep -qwF "$s_u" "$KEPT/units" || [ "$(s_invocation "$s_u")" = "$s_was" ] || echo "$s_u"
  done <"$KEPT/running"
}
s_due() { cat "$KEPT/units"; s_restarted; }
s_is_due() { s_due | grep -xF "$1" >/dev/null; }
s_recall() {
  s_ids="$*" awk -v never="$NEVER" 'BEGIN { n = split(ENVIRON["s_ids"], ids, " ") } { last[$2] = $0 }
    END { for (i = 1; i <= n; i++) print (ids[i] in last) ? last[ids[i]] : never " " ids[i] }' "$RECORD" >"$KEPT/record"
}
s_undo() {
  if s_irreversible; then s_disarm; s_report irreversible "$1"; return; fi
  if s_indispensable; then s_disarm; s_report indispensable "$1"; return; fi
  s_restore_kept
  s_disarm
  systemctl daemon-reload
  s_units=$(s_due)
  if [ -z "$s_units" ]; then s_is=untouched
  elif ! echo "$s_units" | xargs systemctl restart --no-block; then s_is=unstartable
  elif s_again; then s_is=serving
  else s_is=broken; fi
  while read -r s_i; do s_report undone "$s_i"; done <"$KEPT/done"
  s_report "$s_is" "$1"
}
