# Prints `deleted database` and `deleted log` for what a member that has served (MARKER) has lost of its DATA.

# Of its log it keeps those parts open that it would start from. Who purges an older one has it open for a moment too.
s_holds_deleted() { readlink "/proc/$s_etcd/fd"/* 2>/dev/null | grep -q '\.wal (deleted)'; }
s_has_log() {
  set -- "$DATA"/member/wal/*.wal
  [ -e "$1" ] || return 1
  s_etcd=$(systemctl show --property=MainPID --value etcd.service)
  ! { s_holds_deleted && sleep 1 && s_holds_deleted; }
}
if [ -e "$MARKER" ] && [ -d "$DATA/member" ]; then
  [ -s "$DATA/member/snap/db" ] || echo 'deleted database'
  s_has_log || echo 'deleted log'
fi
