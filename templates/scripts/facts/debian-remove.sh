# Follows debian.sh. Purges the packages given as arguments and the dependencies that only they need, even after an interrupted
# installation. A package that other software now needs is kept. ARCHIVES is a directory that may contain package files, BEFORE is a
# directory for state that lasts until the host is reset, and APT is the apt command.
#
# The dependencies to remove are the difference between apt's autoremove candidates before and after, so the administrator's own orphans
# stay. A power loss during an installation leaves packages and their dependencies half installed, so dpkg completes that first.

f_in() { dpkg-query -W -f '${db:Status-Status} ${Package}\n' | grep -E "^($1) " | cut -d' ' -f2 | sort -u; }
f_reinstall() { dpkg-query -W -f '${db:Status-Eflag} ${Package}\n' | sed -n 's/^reinstreq //p'; }
f_orphans() { apt-get -s autoremove 2>/dev/null | sed -n 's/^Remv \([^ ]*\).*/\1/p' | sort; }
f_wanted=$(printf '%s\n' "$@" | sort -u)
f_both() { printf '%s\n' "$1" "$2" | sort | uniq -d; }
f_half=$(f_in 'unpacked|half-.*')
f_there=$(f_both "$f_wanted" "$(f_in 'installed|config-files|unpacked|triggers-.*|half-.*')")
# Save the original orphans, in case this run is interrupted after removing the packages but before removing their dependencies.
f_known=$BEFORE/orphans
[ -n "$f_there$f_half" ] || [ -e "$f_known" ] || exit 0
f_before=$(cat "$f_known" 2>/dev/null) || {
  f_before=$(f_orphans)
  [ ! -d "$BEFORE" ] || { printf '%s\n' "$f_before" >"$f_known.new" && sync "$f_known.new" && mv "$f_known.new" "$f_known"; }
}
# dpkg does not know the files of a partly unpacked package, and neither configures nor removes it, even if its status is `unpacked`.
f_tmp=$(mktemp -d) && trap 'rm -rf "$f_tmp"' EXIT || exit
for f_p in $({ f_in half-installed; f_reinstall; } | sort -u); do
  f_deb=$(find /var/cache/apt/archives "$ARCHIVES" -type f -name "${f_p}[._]*deb" 2>/dev/null | sort | tail -n 1)
  [ -n "$f_deb" ] || f_deb=$(cd "$f_tmp" && apt-get -q download "$f_p" >&2 && ls "$f_tmp/$f_p"_*)
  [ -z "$f_deb" ] || dpkg --force-depends --force-confold --unpack "$f_deb"
done
f_broken=$(f_both "$f_there" "$(f_in 'unpacked|half-.*')")
[ -z "$f_broken" ] || dpkg --purge --force-depends --force-remove-reinstreq $f_broken
f_journal || :
f_there=$(f_both "$f_there" "$(f_in 'installed|config-files')")
# apt also removes whatever depends on a package, such as ufw or Docker with iptables. Succeeds if none of those was installed manually.
f_alone() {
  f_along=$(apt-get -s purge "$@" 2>/dev/null | sed -n 's/^Purg \([^ :]*\).*/\1/p' | grep -vxF -e "$f_wanted") || return 0
  [ -z "$(apt-mark showmanual $f_along)" ]
}
[ -z "$f_there" ] || f_alone $f_there || f_there=$(for f_p in $f_there; do ! f_alone "$f_p" || echo "$f_p"; done)
[ -z "$f_there" ] || $APT purge $f_there || exit
f_more=
for f_p in $(f_orphans); do
  if [ -z "$(f_both "$f_before" "$f_p")" ] || [ -n "$(f_both "$f_half" "$f_p")" ]; then f_more="$f_more $f_p"; fi
done
[ -z "$f_more" ] || $APT purge $f_more
