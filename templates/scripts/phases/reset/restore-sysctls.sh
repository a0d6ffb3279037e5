# Gives kernel parameters the values from before, in the order in which they were noted. VAR has the record.

# By its own files the host may have become a router since, as for a VPN. The last of them counts: sysctl.d(5).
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
