# Follows debian.sh and debian-quiet.sh. Installs the packages given as arguments from DIRECTORY, which has a package file for each of them
# and for each dependency. Only missing packages are installed. WANTED lists all packages that are explicitly required, as opposed to
# dependencies.

[ -n "$(f_missing "$@")" ] || exit 0
cd "$DIRECTORY" || exit
f_all=$(for f_f in *.deb; do echo "$(dpkg-deb --show --showformat '${Package} ${Version}' "$f_f") $f_f"; done)
f_new=$(f_missing $(echo "$f_all" | cut -d' ' -f1))
f_debs=$(echo "$f_all" | while read -r f_p f_v f_f; do case " $f_new " in *[[:space:]]"$f_p"[[:space:]]*) echo "./$f_f" ;; esac; done)
f_newer=$(echo "$f_all" | while read -r f_p f_v f_f; do
  f_h=$(dpkg-query -W -f '${Version}' "$f_p" 2>/dev/null) || :
  if [ -n "$f_h" ] && dpkg --compare-versions "$f_h" lt "$f_v"; then echo "./$f_f"; fi
done)
f_install() {
  f_tries=0
  until f_said=$(SYSTEMD_OFFLINE=1 dpkg --force-confold --install "$@" 2>&1); do
    f_tries=$((f_tries + 1))
    case $f_said in *lock*) [ "$f_tries" -lt 300 ] && sleep 1 && continue ;; esac
    return 1
  done
}
f_quiet $(f_services $WANTED)
# Upgrade older installed dependencies only if the installation fails without them.
f_install $f_debs || f_install $f_debs $f_newer || {
  printf '%s\n' "$f_said" >&2
  dpkg --purge --force-depends $f_new >/dev/null 2>&1
  exit 1
}
# Mark dependencies as automatically installed, so that they are removed with the packages that need them.
f_auto=$(for f_p in $f_new; do case " $WANTED " in *" $f_p "*) ;; *) echo "$f_p" ;; esac; done)
[ -z "$f_auto" ] || apt-mark auto $f_auto >/dev/null
f_off $(f_services $f_new)
