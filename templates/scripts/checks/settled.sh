# Waits for PATIENCE seconds at most, and prints how things are then. After a boot the API has what was true before it: a wait is over at once, and a moment
# later that is corrected. Then it waits again.
#
# Behind three functions: `s_wait` waits for `s_left` seconds, `s_look` prints, and `s_differs` succeeds where that, in `s_seen`, is not what was waited for.

# To kubectl a wait of no time is one without an end. And who has no time may be ended at any moment: nothing is kept back for later.
[ "$PATIENCE" -gt 0 ] || { s_look; exit 0; }
s_end=$(($(date +%s) + PATIENCE)) s_left=$PATIENCE s_seen=''
while :; do
  if s_wait >/dev/null 2>&1; then s_well=yes; else s_well=no; fi
  s_seen=$(s_look)
  s_left=$((s_end - $(date +%s)))
  if [ "$s_well" = no ] || [ "$s_left" -le 0 ] || ! s_differs; then break; fi
done
printf '%s\n' "$s_seen"
