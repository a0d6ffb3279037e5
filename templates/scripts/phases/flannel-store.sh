# `s_store USER...` creates an etcd user for flannel that can only read its configuration and write subnets, and gives the root role to each
# USER, a name in a client certificate. It then enables etcd authentication. Requires `s_e`, which runs etcdctl.
#
# FLANNEL is flannel's user, PREFIX is its key prefix, and CONFIG is the configuration to store there. REVOKED is a prefix that it must no
# longer write to.

s_user() { s_e user get "$1" >/dev/null 2>&1 || s_e user add "$1" --no-password || return; s_e user grant-role "$1" "$2"; }
s_store() {
  for s_u in "$@"; do s_user "$s_u" root || return; done
  s_e role get "$FLANNEL" >/dev/null 2>&1 || s_e role add "$FLANNEL" || return
  # Read-only, because the `extension` backend lets the configuration name commands that every flanneld would run as root.
  s_e role grant-permission "$FLANNEL" read "$PREFIX/config" || return
  s_e role grant-permission "$FLANNEL" --prefix=true readwrite "$PREFIX/subnets" && s_user "$FLANNEL" "$FLANNEL" || return
  s_has=$(s_e role get "$FLANNEL") || return
  case $s_has in *"(prefix $REVOKED)"*) s_e role revoke-permission "$FLANNEL" --prefix=true "$REVOKED" || return ;; esac
  s_e auth status | grep -q ': true' || s_e auth enable || return
  [ "$(s_e get "$PREFIX/config" --print-value-only)" = "$CONFIG" ] || s_e put "$PREFIX/config" "$CONFIG"
}
