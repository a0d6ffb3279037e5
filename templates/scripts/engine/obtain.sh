# Behind steps.sh, in the place of the two functions that take an archive from standard input: for hosts that give each other what one of them was sent.
#
# `s_obtain INDEX DIGEST SIZE FILE` asks the operator, who sends the bytes or names a host that has them. What does not come from there, or is not what the lock
# says, is asked for again; what is has its digest in `s_checked`. `s_share FILE DIGEST` keeps a verified archive for others, where the host gives (GIVING).
# AUTHORITY vouches for those who give. One who takes more than STALLED seconds for 4 MiB is given up.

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
  # He gives to one after the other: only whether he can be reached is known at once.
  ! command -v bash >/dev/null || timeout 5 bash -c ': <>"/dev/tcp/$0/$1"' "$s_from" "$s_port" 2>/dev/null || return 1
  printf '%s\n' "$AUTHORITY" >"$2.authority"
  mkfifo "$2.stream" || return
  printf 'GET /%s HTTP/1.0\r\n\r\n' "$1" |
    timeout --foreground 500 openssl s_client -quiet -verify_return_error -verify_ip "$s_from" -CAfile "$2.authority" -connect "$s_from:$s_port" >"$2.stream" 2>/dev/null &
  s_client=$!
  # However much he sends, no more is taken than the archive and the few lines ahead of it.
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
