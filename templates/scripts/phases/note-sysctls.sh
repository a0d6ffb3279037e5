# Behind steps.sh: notes the values of kernel parameters for reset, as far as the host has them and may write them. Each of KEYS is a name and its file, with = between.

for s_key in $KEYS; do
  s_file=${s_key#*=}
  [ ! -e "$s_file" ] || { s_value=$(cat "$s_file"); ! echo "$s_value" 2>/dev/null >"$s_file" || note sysctls "${s_key%=*}=$s_value"; }
done
