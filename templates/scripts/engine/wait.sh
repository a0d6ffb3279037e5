# Behind steps.sh, for steps that wait: `s_wait SECONDS RESTARTS UNIT...` waits until `s_condition` holds, which is defined ahead of it. It waits on the
# host, where a look costs nothing. The last look's words are the explanation of a failure. It gives up after that many seconds, or when the units were
# restarted so many times meanwhile, and shows their last words.

s_restarts() { systemctl show -p NRestarts "$@" | awk -F= '{ n += $2 } END { print n + 0 }'; }
s_wait() {
  s_seconds=$1 s_most=$2; shift 2
  s_often='it ends again and again'
  s_looks=0 s_before=$(s_restarts "$@")
  # Looks are many, on hosts that have better to do: no program is started for what the shell knows.
  read -r s_up s_x </proc/uptime
  s_end=$(( ${s_up%.*} + s_seconds ))
  until s_out=$(exec 2>&1 </dev/null; s_condition); do
    s_why=
    read -r s_up s_x </proc/uptime
    [ "${s_up%.*}" -lt "$s_end" ] || s_why="still not so after $s_seconds s"
    s_looks=$((s_looks + 1))
    [ $((s_looks % 20)) != 0 ] || [ $(($(s_restarts "$@") - s_before)) -lt "$s_most" ] || s_why=$s_often
    if [ -n "$s_why" ]; then
      printf '%s\n' "$s_out" "$s_why"
      for s_unit in "$@"; do
        case $s_out in
          *"$s_unit"*) ;;
          # One that ends again and again may run for this very moment.
          *) ! systemctl is-active --quiet "$s_unit" || { [ "$s_why" = "$s_often" ] && [ "$(s_restarts "$s_unit")" != 0 ]; } || continue ;;
        esac
        echo "$s_unit is $(systemctl is-active "$s_unit"), restarted $(systemctl show -P NRestarts "$s_unit") times; its last words:"
        journalctl --no-pager -q -o short-iso -n 40 -u "$s_unit" || :
      done
      exit 1
    fi
    sleep 0.1
  done
}
