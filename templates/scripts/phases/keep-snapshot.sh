# Follows etcd/snapshot.sh.hbs. Stores the snapshot verified there as FILE in DIRECTORY, then deletes the OUTDATED snapshots.

mkdir -p "$DIRECTORY"
# If etcd has its own disk, the move is a copy and needs free space.
if [ "$(stat -c %d "$DIRECTORY")" != "$(stat -c %d "${s_dir:?}")" ]; then
  s_room "$DIRECTORY" "$(stat -c %s "$s_dir/db")" 'the snapshot needs'
fi
mv "$s_dir/db" "$FILE.new" || { rm -f "$FILE.new"; exit 1; }
sync "$FILE.new"
mv "$FILE.new" "$FILE"
rm -f $OUTDATED
