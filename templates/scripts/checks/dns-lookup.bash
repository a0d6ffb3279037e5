# Queries a name server over UDP for the IPv4 address of a name: bash -c RESOLVER SERVER NAME. Prints `DNS`, the response code and the
# address, if any.
# See RFC 1035, section 4.1.

exec 3<>"/dev/udp/$0/53" || exit 1
# The query: an ID, "recursion desired", one question; length-prefixed labels; type A, class IN. A single write makes it one packet.
{ printf "\1\2\1\0\0\1\0\0\0\0\0\0"
  IFS=.; for label in $1; do printf "\x$(printf %x "${#label}")%s" "$label"; done
  printf "\0\0\1\0\1"; } | dd bs=512 iflag=fullblock status=none >&3
set -- $(dd bs=512 count=1 status=none <&3 | od -An -v -tu1)
[ $# -ge 12 ] || exit 1
codes=(NOERROR FORMERR SERVFAIL NXDOMAIN NOTIMP REFUSED) address=
# Bytes 7 and 8 are the answer count. The last answer ends with its address.
[ $(($7 + $8)) = 0 ] || { IFS=.; address="${*: -4}"; }
echo "DNS ${codes[$4 & 15]-error} $address"
