# Behind steps.sh: takes all of the input before the first step reads of it. A connection may break in the middle, and what comes then is an end of input
# like any other. It waits in memory (RUN), without a name. BYTES is how much has to come.
#
# `s_write BYTES FILE` copies so many of it into a file, and flushes that; with one program where it can, since a control plane has a hundred files.

s_in=$RUN/input.$$
(umask 077; head -c "$BYTES" >"$s_in")
[ "$(stat -c %s "$s_in")" = "$BYTES" ] || { rm -f "$s_in"; echo 'the transfer was incomplete'; exit 1; }
exec <"$s_in"
rm -f "$s_in"
case $(dd --version 2>&1) in
  'dd (coreutils) '*) s_write() { dd bs=128K count="$1" iflag=count_bytes conv=fsync status=none of="$2"; } ;;
  *) s_write() { head -c "$1" >"$2"; sync "$2"; } ;;
esac
