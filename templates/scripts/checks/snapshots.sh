# Prints `scheduled SECONDS` with the time at which TIMER was started. For the last run of SERVICE since boot, prints `succeeded SECONDS` or
# `failed SECONDS WHY` with its start time. Times are Unix timestamps.

s_time() { s_text=$(TZ=UTC systemctl show -P "$2" "$1") && [ -n "$s_text" ] && date -d "$s_text" +%s 2>/dev/null; }
! s_since=$(s_time "$TIMER" ActiveEnterTimestamp) || echo "scheduled $s_since"
if s_began=$(s_time "$SERVICE" ExecMainStartTimestamp); then
  case $(systemctl show -P ActiveState "$SERVICE"):$(systemctl show -P ExecMainStatus "$SERVICE") in
    inactive:0) echo "succeeded $s_began" ;;
    # systemctl reset-failed clears the state, but not the exit status.
    failed:* | inactive:*)
      s_why=$(journalctl -q -o cat -n 1 "_SYSTEMD_INVOCATION_ID=$(systemctl show -P InvocationID "$SERVICE")" 2>/dev/null | cut -c 1-500)
      echo "failed $s_began $s_why"
      ;;
  esac
fi
