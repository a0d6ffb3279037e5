# Follows steps.sh, for hosts that share archives with each other. Replaces the two default functions, which read an archive from standard
# input.
#
# `s_obtain INDEX DIGEST SIZE FILE` requests an archive from the operator, who sends the bytes or names a peer that has them. If the
# download from a peer fails or does not match the digest, the request is repeated; on success, `s_checked` holds the digest.
# `s_share FILE DIGEST` offers a verified archive to other hosts, if this host serves archives (GIVING). CA_PEM is the CA certificate
# that verifies peers. A peer that takes more than STALLED seconds for 4 MiB is abandoned.

s_obtain() {
  while s_report wants "$1"; do
    while read -r s_from s_port && [ "$s_from" = wait ]; do :; done
    case $s_from in
      '') return 1 ;;
      here) s_read "$3" >"$4"; return ;;
      *) s_take "$2" "$4" "$3" </dev/null && return ;;
    esac
  done
}
s_take() {
  # The peer serves one client at a time, so only its reachability can be checked quickly.
  ! command -v bash >/dev/null || timeout 5 bash -c ': <>"/dev/tcp/$0/$1"' "$s_from" "$s_port" 2>/dev/null || return 1
  printf '%s\n' "$CA_PEM" >"$2.authority"
  mkfifo "$2.stream" || return
  printf 'GET /%s HTTP/1.0\r\n\r\n' "$1" |
    timeout --foreground 500 openssl s_client -quiet -verify_return_error -verify_ip "$s_from" -CAfile "$2.authority" -connect "$s_from:$s_port" >"$2.stream" 2>/dev/null &
  s_client=$!
  # Read no more than the archive and the HTTP header, however much the peer sends.
  s_while_it_flows "$(($3 + 1024))" <"$2.stream" | sed '1,/^\r$/d' >"$2"
  kill "$s_client" 2>/dev/null
  rm -f "$2.authority" "$2.stream"
  [ "$(openssl dgst -sha256 -r "$2" | cut -c 1-64)" = "$1" ] && s_checked=$1
}
s_while_it_flows() {
  s_left=$1
  while [ "$s_left" -gt 0 ] && timeout --foreground "$STALLED" head -c $((s_left < 4194304 ? s_left : 4194304)); do s_left=$((s_left - 4194304)); done
}
s_share() { [ ! -d "$GIVING/files" ] || ln -f "$1" "$GIVING/files/$2" || :; }
