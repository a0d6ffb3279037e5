# Behind debian.sh, for installations: Debian starts and enables what it installs, and we run these programs under units of our own.

# Prints the services that packages would start and enable by themselves.
f_services() { for f_p in "$@"; do case $f_p in haproxy) echo haproxy.service ;; esac; done; }
# Masking a unit would prevent both, but also leave it masked when this is killed half way. So a policy-rc.d(8) denies the start for the life of this very
# process, known by its number and start time, and is harmless when left behind; somebody else's policy is left alone. A preset that lasts until the next
# boot keeps the unit disabled; Debian 11 does not ask presets, so it is disabled there afterwards (f_off).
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
  # One that a loss of power left empty would pass for somebody else's.
  sync $f_policy
}
# Where presets and policy were not asked. Disabling reloads systemd three times, so it is not done for nothing.
f_off() {
  for f_u in "$@"; do
    case $(systemctl is-enabled "$f_u" 2>/dev/null):$(systemctl is-active "$f_u") in disabled:inactive) ;; *) systemctl disable --quiet --now "$f_u" ;; esac
  done
}
