# `s_drop` deletes ConfigMaps that the API server cannot decrypt, if they are recreated automatically: those of the controller manager and
# the API server, those in OURS (NAMESPACE/NAME), and those with the prefix INVENTORIES. Requires `s_etcdctl`.

s_drop() {
  s_keys=$(s_etcdctl --command-timeout=10s get --prefix --keys-only /registry/configmaps/) || return
  for s_key in $s_keys; do
    s_name=${s_key#/registry/configmaps/}
    case $s_name in
      */kube-root-ca.crt | kube-system/extension-apiserver-authentication | "$INVENTORIES"*) ;;
      *) case " $OURS " in *" $s_name "*) ;; *) continue ;; esac ;;
    esac
    s_said=$($KUBECTL -n "${s_name%%/*}" get configmap "${s_name#*/}" --request-timeout=5s -o name 2>&1) && continue
    case $s_said in
      *InternalError*) s_etcdctl --command-timeout=10s del "$s_key" || return ;;
      *NotFound*) ;;
      *) printf '%s\n' "$s_said"; return 1 ;;
    esac
  done
}
