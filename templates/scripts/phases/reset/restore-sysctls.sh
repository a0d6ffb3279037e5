# Gives kernel parameters the values from before, in the order in which they were noted. VAR has the record.

if [ -f "$VAR/before/sysctls" ]; then
  while IFS='=' read -r s_k s_v; do
    s_k=/proc/sys/$(printf %s "$s_k" | tr . /)
    [ ! -e "$s_k" ] || printf '%s\n' "$s_v" >"$s_k"
  done <"$VAR/before/sysctls"
fi
