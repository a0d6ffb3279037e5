# Stands behind etcd/snapshot.sh.hbs, and keeps the snapshot that was proven there as FILE in DIRECTORY. Then those that are OUTDATED go.

mkdir -p "$DIRECTORY"
# Where etcd has a disk of its own, this is a copy.
if [ "$(stat -c %d "$DIRECTORY")" != "$(stat -c %d "${s_dir:?}")" ]; then
  s_room "$DIRECTORY" "$(stat -c %s "$s_dir/db")" 'the snapshot needs'
fi
mv "$s_dir/db" "$FILE.new" || { rm -f "$FILE.new"; exit 1; }
sync "$FILE.new"
mv "$FILE.new" "$FILE"
rm -f $OUTDATED
