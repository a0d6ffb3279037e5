# Keeps on a host the copy of the state directory that comes on standard input, and no other. Where one is there that is not among KNOWN, somebody else has been here:
# then it prints since when, and ends with 65. PLACE is where copies are, NAME is that of this one, and SHA its digest.
# RECIPIENTS has a line for each key that opens it, and is kept beside it.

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
# Without -d, that of uutils flushes every file system.
sync -d new && mv new "$NAME.age" && find . -name '*.age' ! -name "$NAME.age" -delete && sync -d . &&
  printf '%s\n' "$RECIPIENTS" >recipients
