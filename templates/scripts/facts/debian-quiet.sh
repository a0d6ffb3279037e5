# Follows debian.sh, for installations. Debian starts and enables the services it installs, but Slipway runs them under its own units.

# Prints the services that the given packages would start and enable automatically.
f_services() { for f_p in "$@"; do case $f_p in haproxy) echo haproxy.service ;; esac; done; }
# Masking a unit would prevent both, but it would stay masked if this script were killed. Instead, a policy-rc.d(8) denies the start while
# this process, identified by PID and start time, is alive, so a leftover policy is harmless. An existing policy is left alone. A preset
# that lasts until the next boot keeps the unit disabled. Debian 11 ignores presets, so f_off disables the unit there afterwards.
f_quiet() {
  [ $# -gt 0 ] || return 0
  f_policy=/usr/sbin/policy-rc.d
  f_preset=/run/systemd/system-preset/00-slipway-install.preset
  trap 'rm -f $f_preset' EXIT
  trap 'exit 143' HUP INT TERM
  mkdir -p ${f_preset%/*} && echo "disable $*" >$f_preset
  [ ! -e $f_policy ] || return 0
  trap 'rm -f $f_preset $f_policy' EXIT
  cat >$f_policy <<POLICY
#!/bin/sh
case " $* " in *" \$1 "* | *" \$1.service "*) [ "\$(cut -d' ' -f22 /proc/$$/stat 2>/dev/null)" = "$(cut -d' ' -f22 /proc/$$/stat)" ] && exit 101 ;; esac
exit 0 # slipway-install: denies the start of what one process installs, for as long as it lives.
POLICY
  chmod 0755 $f_policy
  # A file left empty by a power loss would be mistaken for the administrator's own policy.
  sync $f_policy
}
# For when the preset or the policy was ignored. Disabling reloads systemd three times, so it is done only if needed.
f_off() {
  for f_u in "$@"; do
    case $(systemctl is-enabled "$f_u" 2>/dev/null):$(systemctl is-active "$f_u") in disabled:inactive) ;; *) systemctl disable --quiet --now "$f_u" ;; esac
  done
}
