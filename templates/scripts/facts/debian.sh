# The common start of every script that manages Debian and Ubuntu packages.

exec </dev/null
export DEBIAN_FRONTEND=noninteractive NEEDRESTART_MODE=l APT_LISTCHANGES_FRONTEND=none

# Prints those of its arguments that are not installed.
f_missing() {
  for f_p in "$@"; do
    case $(dpkg-query -W -f '${db:Status-Status}' "$f_p" 2>/dev/null) in installed) ;; *) echo "$f_p" ;; esac
  done
}
# A killed run leaves dpkg's journal and deferred work behind. apt refuses to run until they are completed.
f_journal() {
  [ -n "$(ls /var/lib/dpkg/updates)$(dpkg --audit)" ] && dpkg --force-confold --configure -a
}
# Remove a policy that f_quiet left behind in a killed run.
grep -qs slipway-install /usr/sbin/policy-rc.d && rm -f /usr/sbin/policy-rc.d
