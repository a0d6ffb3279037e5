# Runs early in the first boot after an interrupted change, and restores the replaced files before any daemon starts. Requires
# `s_irreversible`, `s_restore_kept` and `s_disarm`.

s_duplicate() { cp -a "$1" "$2"; }
if s_irreversible; then
  echo 'A change was interrupted, and cannot be rolled back any more. Run the same slipway command again.'
else
  s_restore_kept
  sync
  systemctl daemon-reload
  echo 'A change was interrupted before it passed its health check, and has been rolled back.'
fi
s_disarm
