# Follows steps.sh, for steps that deliver archives. The archives arrive one after another. Requires `s_obtain` and `s_share` (see
# obtain.sh).
#
#   s_receive INDEX STEP RECORDED NAME VERSION SIZE SHA256 DIGEST COMPRESSION [FILE MODE FILE_SHA256]
#
# receives one archive, verifies its digest, unpacks it in a staging directory and renames it into place. Unpacking runs in the background
# while the next archive arrives, but only one at a time: in parallel, the archive needed first would be ready no sooner than the last. If
# an archive cannot be written, its remainder is still in the stream, so no later archive is read. With FILE, the archive is that single
# file instead of a tar. openssl is preferred because it uses the CPU's SHA extensions and takes an eighth of sha256sum's time. The work
# runs at low priority: the host may be running workloads, and on a new host the package manager and the API server take longest.
#
# `s_read BYTES` copies that many bytes of standard input. `s_zstd` and `s_gzip` decompress each kind of COMPRESSION.
#
# OPT is the installation directory. INCOMING is the staging directory, which lock.sh has emptied.

# head writes 8 KiB at a time and takes three times as long as dd, but only GNU dd is trusted to read from a pipe.
case $(dd --version 2>&1) in
  'dd (coreutils) '*) s_read() { dd bs=128K count="$1" iflag=count_bytes,fullblock status=none; } ;;
  *) s_read() { head -c "$1"; } ;;
esac
# Since 1.5.4, zstd uses I/O threads, which cost a sixth more and gain nothing when it writes to a pipe.
s_unthreaded=--no-asyncio
zstd $s_unthreaded --version >/dev/null 2>&1 || s_unthreaded=''
# Skip zstd's own checksum, which takes a twelfth of its time: the digest is already verified.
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
    # Read a full pipe buffer at a time instead of GNU tar's default of 10 KiB. Other tar implementations ignore TAR_OPTIONS.
    "s_$9" .archive | TAR_OPTIONS=-b128 nice tar -xf - -C new --no-same-owner
  fi
  # Remove it before the rename: after that the archive counts as delivered, and a later run might never clean up here.
  rm .archive
  { echo digest "$8"; find new -type f ! -name .manifest -printf '%s %T@ %P\n'; } >new/.manifest
  chmod 0755 new
  # Flush before the rename, or a power loss could leave incomplete files under the final name.
  find new ! -type l -exec $s_sync {} +
  mkdir -p "$OPT/$4"
  [ ! -e "$s_place" ] || mv -T "$s_place" old
  mv -T new "$s_place"
  rm -rf "$s_incoming"
}
