# A function `s_writes_rules`, behind http-get.sh: fails while kube-proxy tells at PORT that it has not written its rules since it was started. Its /healthz says nothing
# of that for a minute (kubernetes, pkg/proxy/healthcheck/proxy_health.go). One that has its metrics elsewhere is taken at that word.

s_writes_rules() {
  s_metrics=$(s_get 127.0.0.1 "$PORT" /metrics) || return 0
  case $s_metrics in
    *'kubeproxy_sync_proxy_rules_last_timestamp_seconds{ip_family="IPv4"} '[1-9]*) ;;
    *kubeproxy_*) return 1 ;;
  esac
}

# Before a change, and after it, behind node-as-before.sh: what did not work before, by the file BEFORE, is not asked for.
s_note_rules() { ! s_writes_rules || echo 'well rules' >>"$BEFORE"; }
s_rules_as_before() {
  ! grep -qx 'well rules' "$BEFORE" || s_writes_rules || s_not_yet 'kube-proxy.service is running, but has not synced the Service rules since it started'
}
