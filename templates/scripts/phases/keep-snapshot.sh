# Stands behind etcd/snapshot.sh.hbs, and keeps the snapshot that was proven there as FILE in DIRECTORY. Of those that are there, the newest KEPT stay.

mkdir -p "$DIRECTORY"
mv "${s_dir:?}/db" "$FILE.new" || { rm -f "$FILE.new"; exit 1; }
sync "$FILE.new"
mv "$FILE.new" "$FILE"
ls -t "$DIRECTORY"/*.db | tail -n +$(($KEPT + 1)) | while read -r s_old; do rm -f "$s_old"; done
