# Behind steps.sh, for deliveries: archives come one behind the other, by `s_obtain` and `s_share` (see obtain.sh), which are defined ahead of it.
#
#   s_receive INDEX STEP RECORDED NAME VERSION SIZE SHA256 DIGEST COMPRESSION [FILE MODE FILE_SHA256]
#
# takes one of them, checks every byte of it against its digest, unpacks it beside its place and renames it in. Unpacking goes on in the background while the
# next archive arrives, one at a time: side by side, what is needed first would be there with the last. An archive that could not be written has left the
# rest of itself in the stream, so that nothing comes after it. With a FILE, the archive is that file and no tar.
# openssl, where it is, uses what the processor has for digests: it takes an eighth of sha256sum's time. All of it is done with the time that others leave: the
# host may be serving, and where it is new, its package manager and its API server take longest.
#
# `s_read BYTES` copies so many of the input, and `s_zstd` and `s_gzip` undo each COMPRESSION.
#
# OPT is where deliveries live, and INCOMING where they wait: lock.sh has emptied it.

# head writes 8 KiB at a time, and takes three times as long. Only GNU's dd is trusted with a pipe.
case $(dd --version 2>&1) in
  'dd (coreutils) '*) s_read() { dd bs=128K count="$1" iflag=count_bytes,fullblock status=none; } ;;
  *) s_read() { head -c "$1"; } ;;
esac
# Since 1.5.4 it has threads for reading and writing, which cost a sixth more and gain nothing ahead of a pipe.
s_unthreaded=--no-asyncio
zstd $s_unthreaded --version >/dev/null 2>&1 || s_unthreaded=''
# Its own checksum, a twelfth of its time, would be a second digest.
s_zstd() { nice zstd -dcq --no-check $s_unthreaded "$1"; }
s_gzip() { nice gzip -dc "$1"; }

s_receive() {
  s_place=$OPT/$4/$5 s_incoming=$INCOMING/$4-$5 s_checked=''
  own "$s_place"; mkdir -p "$s_incoming/new"
  s_obtain "$1" "$7" "$6" "$s_incoming/.archive" || { rm -rf "$s_incoming"; wait; s_end "$1" 1 "$2" "$3"; }
  wait
  {
    ( set -e; s_unpack "$@" )
    if [ $? = 0 ]; then s_end "$1" 0 "$2" "$3"; else rm -rf "$s_incoming"; s_end "$1" 1 "$2" "$3"; fi
  } </dev/null &
}
s_unpack() {
  cd "$s_incoming" || exit
  [ "$s_checked" = "$7" ] || s_checked=$(nice openssl dgst -sha256 -r .archive 2>/dev/null || nice sha256sum .archive)
  [ "${s_checked%% *}" = "$7" ] || {
    echo "$4: checksum mismatch after the transfer"
    echo "the next run checks the cached copy, and replaces it if it is damaged"
    exit 1
  }
  s_share .archive "$7"
  if [ $# -gt 9 ]; then
    "s_$9" .archive >"new/${10}"
    echo "${12}  ${10}" >new/SHA256SUMS
    chmod "${11}" "new/${10}"
    chmod 0644 new/SHA256SUMS
  else
    # As much at a time as a pipe holds: GNU tar copies 10 KiB unless it is told otherwise; others do not hear it.
    "s_$9" .archive | TAR_OPTIONS=-b128 nice tar -xf - -C new --no-same-owner
  fi
  # Not after the rename: from then on it counts as delivered, and no later run may have anything to do here.
  rm .archive
  { echo digest "$8"; find new -type f ! -name .manifest -printf '%s %T@ %P\n'; } >new/.manifest
  chmod 0755 new
  # Otherwise a loss of power leaves the name, and a part of the bytes.
  find new ! -type l -exec $s_sync {} +
  mkdir -p "$OPT/$4"
  [ ! -e "$s_place" ] || mv -T "$s_place" old
  mv -T new "$s_place"
  rm -rf "$s_incoming"
}
