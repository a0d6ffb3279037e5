# Functions for calls that are made side by side, each by `s_until WORDS PATTERN COMMAND...`: it prints the words and the answer, as soon as that is as the
# pattern has it. What was made a moment ago may not be known everywhere yet, and a pod that is Ready may not listen yet: so it asks again, until PATIENCE
# seconds after the first call of all, and for CALL_PATIENCE at least; where a name is not known, for DNS_PATIENCE. Its first parameter is the resolv.conf
# of a pod. Behind http-get.sh, and s_lookup of dns-lookup.bash.
#
# `s_call ADDRESS PORT PATH` is such a command. A connection that was begun a moment before kube-proxy wrote the rules of a Service never learns of them: the
# first is given up after a second, and is not the last.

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
# As the pod would: by what its resolv.conf says.
s_by_name() {
  s_name=$1
  set -- $(awk '$1 == "nameserver" && !s { s = $2 } $1 == "search" { d = $2 } END { print s, d }' "$s_resolv_conf")
  s_found=$(s_lookup "$1" "$s_name.$2")
  case $s_found in
    'DNS NOERROR '?*) s_call "${s_found##* }" 80 "$s_who" ;;
    *) echo "lookup of $s_name.$2 at $1: ${s_found#DNS }" ;;
  esac
}
# The first three domains are the cluster's own.
s_search() {
  set -- $(awk '$1 == "nameserver" && !s { s = $2 } $1 == "search" { $1 = $2 = $3 = $4 = ""; d = $0 } END { print s, d }' "$s_resolv_conf")
  s_server=$1; shift
  for s_domain in "$@"; do
    s_found=$(s_lookup "$s_server" "slipway-knows-no-such-name.$s_domain")
    case $s_found in 'DNS NOERROR '?*) echo "$s_domain=${s_found##* }" ;; esac
  done
  echo .
}
# Whoever refuses has been reached.
s_reach() { s_lookup "$1" '' | sed -E 's/^(DNS .*|Connection refused)$/reached/'; }
s_resolv_conf=$1
# A short answer that names the pod, and a long one to a long question: some packets of full size, whatever the network's.
s_who='/metrics?name[]=coredns_plugin_enabled'
s_large=$(printf '/metrics?%4000s' '' | tr ' ' '~')
