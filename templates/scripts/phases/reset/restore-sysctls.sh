# Restores sysctls to their original values, in the order in which they were recorded. VAR holds the record.

# The host's own sysctl files may have enabled forwarding since, for a VPN for example. The last setting wins: sysctl.d(5).
s_routes=$(PATH=/usr/lib/systemd:/lib/systemd systemd-sysctl --cat-config 2>/dev/null | awk -F '[ \t]*=[ \t]*' '
  /^# \/.*[.]conf$/ { theirs = $0 !~ /-slipway[.]conf$/ }
  theirs && $1 ~ /^[ \t]*-?net.ipv4.(ip_forward|conf.all.forwarding)$/ { last = $2 + 0 }
  END { print last }')
if [ -f "$VAR/before/sysctls" ]; then
  while IFS='=' read -r s_k s_v; do
    case $s_routes:$s_k in 1:net.ipv4.ip_forward | 1:net.ipv4.conf.all.accept_redirects) continue ;; esac
    s_k=/proc/sys/$(printf %s "$s_k" | tr . /)
    [ ! -e "$s_k" ] || printf '%s\n' "$s_v" >"$s_k"
  done <"$VAR/before/sysctls"
fi
