# Behind steps.sh: notes the values of the kernel parameters KEYS for reset, as far as the host has them and may write them.

for s_key in $KEYS; do
  s_file=/proc/sys/$(echo "$s_key" | tr . /)
  [ ! -e "$s_file" ] || { s_value=$(cat "$s_file"); ! (echo "$s_value" >"$s_file") 2>/dev/null || note sysctls "$s_key=$s_value"; }
done
