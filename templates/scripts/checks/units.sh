# Waits up to PATIENCE seconds for UNITS that are starting or stopping, then prints their properties twice. The samples are 2 s apart if a
# unit restarted recently, because a unit in a crash loop is active most of the time. Finally prints the logs of unhealthy units.

s_show() { systemctl show -p Id,LoadState,ActiveState,SubState,Job,Result,NRestarts,ActiveEnterTimestampMonotonic $UNITS; }
s_end=$(($(date +%s) + $PATIENCE))
while s_now=$(s_show); do
  case $s_now in *ActiveState=activating*|*ActiveState=deactivating*|*ActiveState=reloading*) [ "$(date +%s)" -ge "$s_end" ] || { sleep 0.2; continue; } ;; esac
  break
done
echo '@before'; printf '%s\n' "$s_now"
read -r s_up s_x </proc/uptime
s_young=$(printf '%s\n' "$s_now" | awk -F= -v up="$s_up" '
  function ends() { if (restarts > 0 && since > up - 10) young = 1; restarts = since = 0 }
  $1 == "NRestarts" { restarts = $2 } $1 == "ActiveEnterTimestampMonotonic" { since = $2 / 1000000 } $0 == "" { ends() } END { ends(); print young + 0 }')
[ "$s_young" = 0 ] || sleep 2
echo '@after'; s_then=$(s_show); printf '%s\n' "$s_then"
for s_u in $(printf '%s\n\n%s\n' "$s_now" "$s_then" | awk -F= '
  function ends() { if (id != "" && (state != "active" || (id in seen && seen[id] != restarts))) bad[id] = 1; seen[id] = restarts; id = "" }
  $1 == "Id" { id = $2 } $1 == "ActiveState" { state = $2 } $1 == "NRestarts" { restarts = $2 } $0 == "" { ends() } END { ends(); for (id in bad) print id }')
do echo "@log $s_u"; journalctl -q -u "$s_u" -n 200 -o short-iso --no-pager; done
