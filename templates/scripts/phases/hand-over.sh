# Transfers etcd leadership to another member if this host is the leader. The arguments are the candidates, in order of preference. A failed
# transfer is not an error, because an election follows. ETCDCTL connects to this host's member.

s_etcd() { $ETCDCTL --dial-timeout=2s --command-timeout=5s "$@"; }
s_status=$(s_etcd endpoint status -w fields) || exit 0
s_field() { printf '%s\n' "$s_status" | sed -n "s/^\"$1\" : //p"; }
[ "$(s_field Leader)" = "$(s_field MemberID)" ] || exit 0
s_members=$(s_etcd member list -w simple) || exit 0
for s_heir in "$@"; do
  s_id=$(printf '%s\n' "$s_members" | awk -F', ' -v heir="$s_heir" '$2 == "started" && $3 == heir && $6 == "false" { print $1 }')
  [ -z "$s_id" ] || ! s_etcd move-leader "$s_id" || break
done
