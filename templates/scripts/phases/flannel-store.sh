# `s_store USER...` gives flannel a user of etcd that may read its settings and write subnets, and nothing else; and to those who may do everything, by the names in
# their certificates, users that may. Then etcd asks its clients who they are. `s_e` is etcdctl, and is defined ahead of it.
#
# FLANNEL is flannel's user, PREFIX where its store is, and CONFIG what it has to find there. REVOKED is a prefix that it must no longer write.

s_user() { s_e user get "$1" >/dev/null 2>&1 || s_e user add "$1" --no-password || return; s_e user grant-role "$1" "$2"; }
s_store() {
  for s_u in "$@"; do s_user "$s_u" root || return; done
  s_e role get "$FLANNEL" >/dev/null 2>&1 || s_e role add "$FLANNEL" || return
  # Settings can name commands, which every flanneld would run as root: its backend `extension`.
  s_e role grant-permission "$FLANNEL" read "$PREFIX/config" || return
  s_e role grant-permission "$FLANNEL" --prefix=true readwrite "$PREFIX/subnets" && s_user "$FLANNEL" "$FLANNEL" || return
  s_has=$(s_e role get "$FLANNEL") || return
  case $s_has in *"(prefix $REVOKED)"*) s_e role revoke-permission "$FLANNEL" --prefix=true "$REVOKED" || return ;; esac
  s_e auth status | grep -q ': true' || s_e auth enable || return
  [ "$(s_e get "$PREFIX/config" --print-value-only)" = "$CONFIG" ] || s_e put "$PREFIX/config" "$CONFIG"
}
