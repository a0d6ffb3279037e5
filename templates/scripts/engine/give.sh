# Follows heartbeat.sh. Serves archives over TLS, as the user nobody, while the operator is connected. Clients are not authenticated,
# because the archives are public. Prints `giving PORT`. The files are in GIVING, below OPT, and are named by digest. CERTIFICATE and KEY
# are the server's TLS identity, and FROM lists the sources to allow through the firewall temporarily.

umask 022
s_port='' s_pid='' s_rules=''
s_door() {
  for s_c in $FROM; do
    if [ "$s_rules" = firewalld ]; then firewall-cmd -q "--$1-rich-rule=rule family=ipv4 source address=$s_c port port=$s_port protocol=tcp accept"
    elif [ "$s_rules" = iptables ]; then
      case $1 in add) s_do=-I ;; *) s_do=-D ;; esac
      iptables -w "$s_do" INPUT -s "$s_c" -p tcp --dport "$s_port" -j ACCEPT
    fi
  done >/dev/null 2>&1
}
s_clean() {
  trap '' HUP INT TERM PIPE
  [ -z "$s_pid" ] || kill "$s_pid" 2>/dev/null
  s_door remove
  rm -rf "$GIVING"
  rmdir "$OPT" 2>/dev/null
}
trap s_clean EXIT
trap 'exit 143' HUP INT TERM PIPE
mkdir -p "$GIVING/files" && cd "$GIVING/files" || exit 1
(umask 077; printf '%s\n' "$CERTIFICATE" "$KEY" >../identity)
chown 65534:65534 ../identity
# Without --foreground, timeout from uutils 0.2 does not forward signals.
setpriv --reuid=65534 --regid=65534 --clear-groups --no-new-privs timeout --foreground 14400 openssl s_server -accept 0 -WWW -cert ../identity -key ../identity >../log 2>&1 </dev/null &
s_pid=$!
s_i=0
until s_port=$(sed -n 's/^ACCEPT.*:\([0-9]*\)$/\1/p' ../log) && [ -n "$s_port" ]; do
  s_i=$((s_i + 1))
  [ "$s_i" -lt 300 ] && kill -0 "$s_pid" 2>/dev/null || { cat ../log; exit 1; }
  sleep 0.05
done
if firewall-cmd --state >/dev/null 2>&1; then s_rules=firewalld
elif [ "$(iptables -w -S INPUT 2>/dev/null | head -n 2)" != '-P INPUT ACCEPT' ]; then s_rules=iptables; fi
s_door add
echo "giving $s_port"
while s_next_word >/dev/null; do :; done
