# Client functions for hosts that may have no HTTP or DNS client installed.
#
# `s_get HOST PORT PATH [SECONDS]` prints `HTTP` and the status code, followed by the body, or else the reason why there was no response.
# `s_ask SECONDS CLIENT WORD...` does the same with any client written in bash. CLIENT is http-get.bash.

s_get() { s_ask "${4:-3}" "$CLIENT" "$1" "$2" "$3"; }
s_ask() {
  s_limit=$1; shift
  s_said=$(timeout "$s_limit" bash -c "$@" 2>&1)
  case $? in
    0) printf '%s\n' "$s_said" ;;
    124) echo "no answer within $s_limit s"; return 1 ;;
    *) [ -n "$s_said" ] || s_said='closed the connection without an answer'
      printf '%s\n' "$s_said" | sed -n '$s/^.*: \([^:]*\)$/\1/; $p'; return 1 ;;
  esac
}
