# Behind debian.sh and debian-quiet.sh: installs the packages that are its positional parameters. Nothing is done for those that are there. The lists are
# read first where REFRESH is yes; otherwise only when the installation fails.
# APT is the command for it.
#
# What apt fetches for us lies apart from what it has fetched for others, below ARCHIVES, and goes with the host's reset: packages, and where a host has none, as
# it comes from the images of some clouds, the lists of what there is.

# Reading the lists takes a lock of its own, for which apt has no timeout: on a freshly booted host apt-daily holds it.
f_update() {
  f_tries=0
  until f_said=$($APT $f_apt update 2>&1); do
    f_tries=$((f_tries + 1))
    case $f_said in *[Cc]ould\ not\ get\ lock*|*Unable\ to\ lock*) [ "$f_tries" -lt 300 ] && sleep 1 && continue ;; esac
    printf '%s\n' "$f_said" >&2
    return 1
  done
}
# Offline: the packages' scripts would reload systemd, each several times, for units that are new and stay off.
f_install() { SYSTEMD_OFFLINE=1 $APT $f_apt --no-install-recommends install $f_new; }

f_new=$(f_missing "$@")
[ -n "$f_new" ] || exit 0
f_apart=$ARCHIVES/apt
mkdir -p "$f_apart/archives/partial" "$f_apart/lists/partial"
# Without a place for it, apt does not write its 40 MB of cache anew after the installation: whoever needs them next does (pkgDPkgPM::Go in apt's dpkgpm.cc).
f_apt="-o Dir::Cache::Archives=$f_apart/archives -o Dir::Cache::pkgcache="
# To compress the notes of its planner, which are for apt's own developers, takes an eighth of its time. history.log and term.log are written as ever.
f_apt="$f_apt -o Dir::Log::Planner="
ls /var/lib/apt/lists/*_Packages* >/dev/null 2>&1 || f_apt="$f_apt -o Dir::State::Lists=$f_apart/lists"
f_quiet $(f_services "$@")
[ "$REFRESH" != yes ] || f_update || exit
# A source that is broken may have nothing that is needed here.
f_install || { f_journal || :; f_update || :; f_install; } || exit
rm -rf "$f_apart/archives"
f_off $(f_services $f_new)
