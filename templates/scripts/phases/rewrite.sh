# `s_rewrite` has Secrets and ConfigMaps written anew, until none is left in etcd that begins with MARK: the API server encrypts with its first key what is
# written, also when nothing of it has changed. What somebody else has deleted meanwhile is refused, and needs it no more. It fails when a pass leaves as
# many as there were, and names them. `s_etcdctl` is defined ahead of it.

# `s_former` prints KIND/NAMESPACE/NAME of each, which etcdctl has in the line before a value; and `@all` if that was all. Silence must not pass for none.
s_values() {
  for s_kind in secrets configmaps; do
    # A hundred at a time: etcd holds an answer in memory, and sends none above 2 GiB.
    s_keys=$(s_etcdctl --command-timeout=300s get --prefix --keys-only "/registry/$s_kind/") || return
    s_from=/registry/$s_kind/
    # 0 is the sign behind the slash.
    for s_to in $(printf '%s\n' "$s_keys" | awk 'NF && ++n % 100 == 0') "/registry/${s_kind}0"; do
      s_etcdctl --command-timeout=300s get "$s_from" "$s_to" || return
      s_from=$s_to
    done
  done
  printf '\n@all\n'
}
s_former() { s_values | LC_ALL=C grep -a -B 1 -e "^$MARK" -e '^@all$' | LC_ALL=C sed -n 's|^/registry/||p; /^@all$/p'; }
# Not `replace`, which makes all that an object has its last applied configuration: the next `kubectl apply` would delete what a controller has put there.
# kubectl is given their names alone: all that they hold may not fit into memory.
s_pass() {
  printf '%s\n' "$s_left" | sed -E 's|^secrets/|Secret/|; s|^configmaps/|ConfigMap/|
    s|^(.*)/(.*)/(.*)$|{"apiVersion":"v1","kind":"\1","metadata":{"namespace":"\2","name":"\3"}}|' |
    $KUBECTL patch --type merge -p '{}' -f - 2>&1 >/dev/null || :
}
s_rewrite() {
  s_before='' s_refusals=''
  while :; do
    s_left=$(s_former)
    case $s_left in @all) return 0 ;; *@all) s_left=${s_left%?@all} ;; *) echo 'cannot list the keys in etcd'; return 1 ;; esac
    s_count=$(printf '%s\n' "$s_left" | wc -l)
    if [ -n "$s_before" ] && [ "$s_count" -ge "$s_before" ]; then
      printf '%s\n' "$s_refusals" | tail -n 5 | cut -c 1-400
      echo "$s_count of the Secrets and ConfigMaps cannot be written, and still need the previous key:"
      printf '%s\n' "$s_left" | head -n 10
      return 1
    fi
    s_before=$s_count
    # Other errors may quote what an object has.
    s_refusals=$(s_pass | grep -e 'denied \(the \)\?request' -e 'failed calling webhook' -e 'namespaces ".*" not found') || :
  done
}
