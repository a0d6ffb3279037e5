# Follows steps.sh. Records the current values of sysctls for reset, if they exist and are writable. Each of KEYS has the form NAME=FILE.

for s_key in $KEYS; do
  s_file=${s_key#*=}
  [ ! -e "$s_file" ] || { s_value=$(cat "$s_file"); ! echo "$s_value" 2>/dev/null >"$s_file" || note sysctls "${s_key%=*}=$s_value"; }
done
