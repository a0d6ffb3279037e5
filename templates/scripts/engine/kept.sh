# Functions for what a change has kept of the files that it replaces. `s_duplicate FROM TO` is defined ahead of them.
#
# `s_restore_kept` restores the files, and the record of what was done. KEPT is the directory of the change, and RECORD the host's list of completed steps.

s_restore_kept() {
  while IFS= read -r s_p; do
    if [ -e "$KEPT/files$s_p" ] || [ -L "$KEPT/files$s_p" ]; then
      s_new=${s_p%/*}/.${s_p##*/}.slipway-new
      # A full disk may be why the change failed, and still accepts a second name for a file.
      { s_duplicate "$KEPT/files$s_p" "$s_new" || ln -fP "$KEPT/files$s_p" "$s_new"; } && mv -fT "$s_new" "$s_p"
    elif [ ! -d "$s_p" ]; then rm -f "$s_p"; fi || echo "could not restore $s_p"
  done <"$KEPT/paths"
  cat "$KEPT/record" >>"$RECORD"
}
