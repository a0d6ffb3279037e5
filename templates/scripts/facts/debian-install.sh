# Follows debian.sh and debian-quiet.sh. Installs the packages given as arguments, skipping those already installed. The package lists are
# updated first if REFRESH is yes, and otherwise only if the installation fails. APT is the apt command.
#
# Downloads are stored below ARCHIVES, separately from apt's own cache, and are removed by reset. This covers packages, and also the package
# lists if the host has none, as with some cloud images.

# Updating the lists takes a separate lock, for which apt has no timeout. On a freshly booted host, apt-daily holds it.
f_update() {
  f_tries=0
  until f_said=$($APT $f_apt update 2>&1); do
    f_tries=$((f_tries + 1))
    case $f_said in *[Cc]ould\ not\ get\ lock*|*Unable\ to\ lock*) [ "$f_tries" -lt 300 ] && sleep 1 && continue ;; esac
    printf '%s\n' "$f_said" >&2
    return 1
  done
}
# SYSTEMD_OFFLINE stops each package's scripts from reloading systemd several times for new units that stay disabled.
f_install() { SYSTEMD_OFFLINE=1 $APT $f_apt --no-install-recommends install $f_new; }

f_new=$(f_missing "$@")
[ -n "$f_new" ] || exit 0
f_apart=$ARCHIVES/apt
mkdir -p "$f_apart/archives/partial" "$f_apart/lists/partial"
# With an empty pkgcache path, apt does not rebuild its 40 MB cache after the installation, and leaves that to the next command that needs
# it (pkgDPkgPM::Go in apt's dpkgpm.cc).
f_apt="-o Dir::Cache::Archives=$f_apart/archives -o Dir::Cache::pkgcache="
# Compressing the planner log, which is for apt's developers, takes an eighth of apt's time. history.log and term.log are still written.
f_apt="$f_apt -o Dir::Log::Planner="
ls /var/lib/apt/lists/*_Packages* >/dev/null 2>&1 || f_apt="$f_apt -o Dir::State::Lists=$f_apart/lists"
f_quiet $(f_services "$@")
[ "$REFRESH" != yes ] || f_update || exit
# Ignore a failed update: the broken repository may not be needed for these packages.
f_install || { f_journal || :; f_update || :; f_install; } || exit
rm -rf "$f_apart/archives"
f_off $(f_services $f_new)
