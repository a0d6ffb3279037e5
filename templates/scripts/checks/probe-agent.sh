# Listens and probes until standard input closes, for at most 30 s, and leaves nothing on the host. It reads one command per line:
#
#     listen tcp PORT | listen udp PORT      -> deaf tcp PORT REASON on failure; nothing on success
#     ready                                  -> ready
#     tcp ID ADDRESS PORT | udp ID ADDRESS PORT SIZE, then go
#                                            -> ok ID | failed ID REASON; at the end: sent
#
# A TCP port that is already in use needs no second listener. Datagrams carry the run's token and their ID, and the receiver prints `got ID`
# instead of replying, because a firewall may pass a reply where it would block a new connection. If a daemon or the kernel (VXLAN) owns the
# port, a raw socket sees what has passed the host's firewall. The datagrams are not valid VXLAN (whose first byte has bit 3 set) or
# WireGuard packets, so the owner drops them. Each is sent three times, with the don't-fragment bit set and regardless of the cached path
# MTU.
#
# Debian and SUSE always have Perl, and RHEL has its platform Python. If neither is available, the script prints `none`.
#
# ADDRESS is the host's address, TOKEN is the run's token, and MOST is the maximum number of concurrent connection attempts. PERL and PYTHON
# are probe-agent.pl and probe-agent.py.

if perl -MSocket -MPOSIX -MFcntl -MErrno -e 1 </dev/null 2>/dev/null; then exec perl -e "$PERL" "$TOKEN" "$ADDRESS" "$MOST"; fi
for s_p in python3 /usr/libexec/platform-python; do
  if $s_p -c 'import socket, select' </dev/null 2>/dev/null; then exec $s_p -c "$PYTHON" "$TOKEN" "$ADDRESS" "$MOST"; fi
done
echo none
