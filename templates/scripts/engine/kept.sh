# Functions for the files that a change saved before replacing them. Requires `s_duplicate FROM TO`.
#
# `s_restore_kept` restores the files and their entries in RECORD, the host's list of completed steps. KEPT is the change's directory.

s_restore_kept() {
  while IFS= read -r s_p; do
    if [ -e "$KEPT/files$s_p" ] || [ -L "$KEPT/files$s_p" ]; then
      s_new=${s_p%/*}/.${s_p##*/}.slipway-new
      # The change may have failed because the disk is full. A hard link still works in that case.
      { s_duplicate "$KEPT/files$s_p" "$s_new" || ln -fP "$KEPT/files$s_p" "$s_new"; } && mv -fT "$s_new" "$s_p"
    elif [ ! -d "$s_p" ]; then rm -f "$s_p"; fi || echo "could not restore $s_p"
  done <"$KEPT/paths"
  cat "$KEPT/record" >>"$RECORD"
}
