# Follows http-get.sh. `s_writes_rules` fails while kube-proxy's metrics at PORT show that it has not synced its rules since it started. Its
# /healthz does not reveal this for a minute (kubernetes, pkg/proxy/healthcheck/proxy_health.go). If the metrics are served elsewhere,
# /healthz is trusted.

s_writes_rules() {
  s_metrics=$(s_get 127.0.0.1 "$PORT" /metrics) || return 0
  case $s_metrics in
    *'kubeproxy_sync_proxy_rules_last_timestamp_seconds{ip_family="IPv4"} '[1-9]*) ;;
    *kubeproxy_*) return 1 ;;
  esac
}

# Run before a change, and after it following node-as-before.sh. The test must pass only if it did before, as recorded in the file BEFORE.
s_note_rules() { ! s_writes_rules || echo 'well rules' >>"$BEFORE"; }
s_rules_as_before() {
  ! grep -qx 'well rules' "$BEFORE" || s_writes_rules || s_not_yet 'kube-proxy.service is running, but has not synced the Service rules since it started'
}
