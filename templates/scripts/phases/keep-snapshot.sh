# Stands behind etcd/snapshot.sh.hbs, and keeps the snapshot that was proven there as FILE in DIRECTORY. Then those that are OUTDATED go.

mkdir -p "$DIRECTORY"
mv "${s_dir:?}/db" "$FILE.new" || { rm -f "$FILE.new"; exit 1; }
sync "$FILE.new"
mv "$FILE.new" "$FILE"
rm -f $OUTDATED
