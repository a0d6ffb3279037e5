# Inspects the destinations of scheduled backups, all at once. For each of DIRECTORIES, prints `directory PATH STATE`: `absent`, `read-only`, `unresponsive`,
# or the type of its file system. Prints `gone PATH` for each backup in RESULTS/success that is missing from its destination or has changed in size.
# UPLOADS are the scripts that talk to buckets. A bucket that cannot be listed yields nothing.

s_inspect='if [ ! -d "$0" ]; then s_state=absent; elif [ ! -w "$0" ]; then s_state=read-only; else s_state=$(stat -f -c %T "$0"); fi
echo "directory $0 $s_state"
[ ! -e "$1" ] || while read -r _ s_bytes s_path; do
  [ "${s_path%/*}" != "$0" ] || [ "$(stat -c %s "$s_path" 2>/dev/null)" = "$s_bytes" ] || echo "gone $s_path"
done <"$1"'
for s_d in $DIRECTORIES; do
  # A process that waits for a dead mount may be unkillable, so timeout waits for its parent instead.
  { timeout 5 sh -c "($s_inspect) & wait" "$s_d" "$RESULTS/success" || echo "directory $s_d unresponsive"; } &
done
for s_upload in $UPLOADS; do
  for s_path in $(grep -so 's3://.*' "$RESULTS/success"); do
    # The uploads use the proxy that systemd gives to its services.
    systemctl show-environment | grep -iE '^(https?|no)_proxy=' | { cat; printf '%s\n' "$s_upload" --check "$s_path"; } |
      xargs -d '\n' timeout 5 env 2>/dev/null &
  done
done
wait
