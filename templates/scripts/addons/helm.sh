# Prepares one helm command, which the caller appends: locks the release, and splits standard input into chart.tgz and values.yaml.
# Prints nothing. Exits with 75 if an earlier command holds the lock for too long.
#
# DIRECTORY     a work directory below /run, which is in memory; it is removed at the end
# WAIT_SECONDS  how long to wait for the lock
# CHART_BYTES   the size of the chart archive, which the values follow
set -e
umask 077
mkdir -p "${DIRECTORY%/*}"
# helm inherits the descriptor, so the lock lasts while helm runs, also after the connection is lost.
exec 9>"$DIRECTORY.lock"
flock -w "$WAIT_SECONDS" 9 || exit 75
rm -rf "$DIRECTORY"
trap 'rm -rf "$DIRECTORY"' EXIT
trap 'exit 1' HUP INT PIPE TERM
mkdir "$DIRECTORY"
cd "$DIRECTORY"
cat >input
head -c "$CHART_BYTES" input >chart.tgz
tail -c "+$((CHART_BYTES + 1))" input >values.yaml
# Ignore root's own helm plugins and settings, and leave no caches behind.
export HOME="$DIRECTORY"
