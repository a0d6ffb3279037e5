# `s_started UNIT` prints the start time of the unit's process as a Unix timestamp. It prints 0 if the clock has since been set back before
# that time, as after booting from a hardware clock in local time. The time is requested in UTC, because date from uutils reads CST as the
# American time zone.

s_started() {
  s_at=$(date -d "$(TZ=UTC systemctl show -P ExecMainStartTimestamp "$1")" +%s) && [ "$s_at" -le "$(date +%s)" ] || s_at=0
  echo "$s_at"
}
