# Prints `deleted database` or `deleted log` if an etcd member that has run before (MARKER exists) has lost those files from DATA.

# etcd keeps open the WAL segments that it needs to restart. It also opens an older one briefly while purging it, so check twice.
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
