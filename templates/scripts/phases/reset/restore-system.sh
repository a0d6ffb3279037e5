# Removes the users and kernel modules that Slipway added, and restores existing units that had the same names as Slipway's. The original
# state is recorded in VAR, under `before`.

s_before=$VAR/before
for s_u in $(cat "$s_before/users" 2>/dev/null); do
  getent passwd "$s_u" >/dev/null || continue
  # userdel also deletes the user's primary group.
  ! grep -qsxF "$s_u" "$s_before/their-groups" || usermod --gid 0 "$s_u"
  userdel "$s_u"
done
for s_g in $(cat "$s_before/users" "$s_before/groups" 2>/dev/null); do
  grep -qsxF "$s_g" "$s_before/their-groups" || ! getent group "$s_g" >/dev/null || groupdel "$s_g"
done
# modprobe refuses to unload a module that is in use. br_netfilter has no use count, though, and other bridges may rely on it by now.
for s_m in $(cat "$s_before/modules" 2>/dev/null); do
  # A container shares the kernel of its host, whose bridges are not visible from here.
  [ ! -e /run/systemd/container ] || break
  [ "$s_m" != br_netfilter ] || ! ls -d /sys/class/net/*/bridge >/dev/null 2>&1 || continue
  modprobe -r "$s_m" 2>/dev/null || :
done
systemctl daemon-reload
systemctl reset-failed 2>/dev/null || :
# Reload daemons that had Slipway's settings, except networkd: its settings were for links that are gone, and a reload may drop the
# addresses of other links.
s_had() { grep -qsF "$1" "$VAR/owned"; }
! s_had /logind.conf.d/ || systemctl kill --signal=HUP systemd-logind.service 2>/dev/null || :
! s_had /NetworkManager/ || nmcli general reload conf 2>/dev/null || :
if [ -f "$s_before/units" ]; then
  while read -r s_u s_enabled s_active; do
    [ "$s_enabled" != enabled ] || systemctl --quiet enable "$s_u" || :
    [ "$s_enabled" != masked ] || systemctl --quiet mask "$s_u" || :
    [ "$s_active" != active ] || systemctl start "$s_u" || :
  done <"$s_before/units"
fi
