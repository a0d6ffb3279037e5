# Functions for concurrent connectivity tests. `s_until WORDS PATTERN COMMAND...` retries COMMAND until its output matches PATTERN, then
# prints WORDS and the output. Retries are needed because a new object may not have propagated yet, and a Ready pod may not be listening
# yet. They stop PATIENCE seconds after the script started, but each call gets at least CALL_PATIENCE seconds, or DNS_PATIENCE after
# NXDOMAIN. The script's first argument is a pod's resolv.conf. Requires http-get.sh and `s_lookup` (dns-lookup.bash).
#
# `s_call ADDRESS PORT PATH` is one such COMMAND. A connection opened just before kube-proxy wrote a Service's rules never picks them up, so
# the first attempt times out after one second and is always retried.

s_end=$(($(date +%s) + $PATIENCE))
s_until() {
  s_words=$1 s_good=$2 s_start=$(date +%s) s_within=1; shift 2
  while s_answer=$("$@" | tr '\n' ' '); do
    case $s_answer in $s_good) break ;; *NXDOMAIN*) s_for=$DNS_PATIENCE ;; *) s_for=$CALL_PATIENCE ;; esac
    s_now=$(date +%s)
    [ "$s_within" = 1 ] || [ "$s_now" -lt "$s_end" ] || [ "$s_now" -lt $((s_start + s_for)) ] || break
    s_within=7
    sleep 0.2
  done
  printf '%s %.600s\n' "$s_words" "$s_answer"
}
s_call() { s_get "$@" "$s_within"; }
# Resolves the name as the pod would, using its resolv.conf.
s_by_name() {
  s_name=$1
  set -- $(awk '$1 == "nameserver" && !s { s = $2 } $1 == "search" { d = $2 } END { print s, d }' "$s_resolv_conf")
  s_found=$(s_lookup "$1" "$s_name.$2")
  case $s_found in
    'DNS NOERROR '?*) s_call "${s_found##* }" 80 "$s_who" ;;
    *) echo "lookup of $s_name.$2 at $1: ${s_found#DNS }" ;;
  esac
}
# Skips the first three search domains, which are the cluster's own.
s_search() {
  set -- $(awk '$1 == "nameserver" && !s { s = $2 } $1 == "search" { $1 = $2 = $3 = $4 = ""; d = $0 } END { print s, d }' "$s_resolv_conf")
  s_server=$1; shift
  for s_domain in "$@"; do
    s_found=$(s_lookup "$s_server" "slipway-knows-no-such-name.$s_domain")
    case $s_found in 'DNS NOERROR '?*) echo "$s_domain=${s_found##* }" ;; esac
  done
  echo .
}
# A refused connection also proves that the server is reachable.
s_reach() { s_lookup "$1" '' | sed -E 's/^(DNS .*|Connection refused)$/reached/'; }
s_resolv_conf=$1
# Two requests: one with a short response that identifies the pod, and a large one with a large response, which produces full-size packets
# at any MTU.
s_who='/metrics?name[]=coredns_plugin_enabled'
s_large=$(printf '/metrics?%4000s' '' | tr ' ' '~')
