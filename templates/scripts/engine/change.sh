# Follows steps.sh, for steps that change running components. Replaced files are saved until the last step completes, and restored if a step
# fails. The script and the programs it starts keep running when the connection is lost; a step that fails because it cannot write its
# output is rolled back like any other. Each change defines three functions: `s_again` checks health after a rollback, `s_irreversible`
# succeeds if it is too late to roll back, and `s_indispensable` succeeds if a rollback would restart something that must stay up.
#
# `s_open INDEX CHANGE UNIT...` begins a change that affects the given units. `s_recall STEP...` then saves the record's entries for its
# steps. Requires kept.sh and disarm.sh.
#
# KEPT is the directory for saved files. RECORD is the list of completed steps, in which NEVER is the digest of a step that has not run.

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
      # It is unknown whether the unit will start with the old files or the new ones.
      activating | deactivating) s_list running "$s_u none" ;;
    esac
  done
}
s_close() { s_change=; s_disarm; rm -rf "$KEPT"; }
# Uses tee because it reports a full disk as such, whereas the shell reports an I/O error.
s_list() { s_to=$1; shift; printf '%s\n' "$@" | tee -a "$KEPT/$s_to" >/dev/null; }
s_keep() {
  case $(stat -c %F "$1" 2>/dev/null) in '' | directory) ;; *) mkdir -p "$KEPT/files${1%/*}"; s_duplicate "$1" "$KEPT/files$1" ;; esac
  s_list paths "$1"
  sync "$KEPT/paths"
}
s_invocation() { systemctl show -p InvocationID "$1"; }
# A daemon may exit before its planned restart, as the scheduler does without its API server. systemd then starts it with the new files.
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
