# Follows steps.sh. Buffers all of standard input before the first step reads it, because a broken connection looks like a normal end of
# input. The buffer is an unlinked file in RUN, which is in memory. BYTES is the expected size.
#
# `s_write BYTES FILE` copies that many bytes of input to a file and flushes it. It uses a single process where possible, because a control
# plane has about a hundred files.

s_in=$RUN/input.$$
(umask 077; head -c "$BYTES" >"$s_in")
[ "$(stat -c %s "$s_in")" = "$BYTES" ] || { rm -f "$s_in"; echo 'the transfer was incomplete'; exit 1; }
exec <"$s_in"
rm -f "$s_in"
case $(dd --version 2>&1) in
  'dd (coreutils) '*) s_write() { dd bs=128K count="$1" iflag=count_bytes conv=fsync status=none of="$2"; } ;;
  *) s_write() { head -c "$1" >"$2"; sync "$2"; } ;;
esac
