# Stores the copy of the state directory from standard input on a host, and deletes older copies. An existing copy that is not in KNOWN was
# written by another operator: the script then prints its modification time and exits with 65. PLACE is the directory for copies, NAME is
# this copy's name, and SHA is its digest. RECIPIENTS has one line for each key that can decrypt it, and is stored next to it.

[ -d /var/lib/slipway ] || exit 0
umask 077
mkdir -p "$PLACE"
cd "$PLACE" || exit
exec 9<.
flock 9
for s_f in *.age; do
  case " $KNOWN " in *" ${s_f%.age} "*) ;; *) [ ! -e "$s_f" ] || { date -u -r "$s_f" +%Y-%m-%dT%H:%MZ; exit 65; } ;; esac
done
cat >new
[ "$(sha256sum <new)" = "$SHA  -" ] || exit 1
# Without -d, sync from uutils flushes every file system.
sync -d new && mv new "$NAME.age" && find . -name '*.age' ! -name "$NAME.age" -delete && sync -d . &&
  printf '%s\n' "$RECIPIENTS" >recipients
