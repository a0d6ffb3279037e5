# Behind steps.sh, for steps that are about units of systemd.
#
# `s_unit NAME FILE CLIENT...` has systemd read a unit and start it at boot. systemd reads a unit that it has not met yet by itself; a reload runs all its
# generators and is spared where it is not needed: not where it has met a unit while its file was gone, which it holds to be broken from then on. It
# forgets a unit that nothing needs, and would read it again for every question, so that one question asks for everything. It is enabled behind its back, by
# a link in WANTS: told of it, systemd 254 and later calls every unit outdated until the next reload; and systemctl alone takes ten times as long as ln.
#
# `s_restart NAME DIGEST CLIENT...`, behind it, has the unit run with the settings of that digest. It never waits: systemd absorbs the order, and readiness is
# a wait of its own. What runs with the wanted settings already is left running, so that a repeated step disturbs nothing. Clients that run are
# restarted with it: of jobs for several units, systemd takes the stops in reverse order, and each start after those of what it is ordered after.
# In a change, what is restarted is listed for the way back (see change.sh).

s_unit() {
  s_name=$1 s_file=$2; shift 2
  # Where systemd looks before it reads ours. A link to nowhere is a mask, and what was masked before us is noted (see note).
  for s_f in "/etc/systemd/system/$s_name" "/run/systemd/system/$s_name"; do
    if [ "$s_f" = "$s_file" ]; then continue; fi
    if [ -L "$s_f" ] && [ "$(readlink "$s_f")" = /dev/null ]; then rm -f "$s_f"; elif [ -f "$s_f" ]; then own "$s_f"; rm -f "$s_f"; fi
  done
  s_load='' s_reload='' s_path='' s_active='' s_pid=''
  while IFS='=' read -r s_key s_value; do
    case $s_key in
      LoadState) s_load=$s_value ;;
      NeedDaemonReload) s_reload=$s_value ;;
      FragmentPath) s_path=$s_value ;;
      ActiveState) s_active=$s_value ;;
      MainPID) s_pid=$s_value ;;
    esac
  done <<END
$(systemctl show -p LoadState,NeedDaemonReload,FragmentPath,ActiveState,MainPID "$s_name")
END
  [ "$s_load $s_reload" = 'loaded no' ] && [ "$s_path" -ef "$s_file" ] &&
    { [ $# = 0 ] || ! systemctl show -p LoadState,NeedDaemonReload "$@" | grep -qvxe '' -e LoadState=loaded -e NeedDaemonReload=no; } ||
    systemctl daemon-reload
  [ -L "$WANTS/$s_name" ] && [ "$WANTS/$s_name" -ef "$s_file" ] || { [ -d "$WANTS" ] || mkdir -p "$WANTS"; ln -sfT "$s_file" "$WANTS/$s_name"; }
}
s_restart() {
  s_name=$1 s_digest=$2; shift 2
  [ "$s_pid" = 0 ] || case $(readlink /proc/"$s_pid"/exe) in *' (deleted)') s_pid=replaced ;; esac
  case $s_active in active | reloading) ! grep -qsF "$s_digest" /proc/"$s_pid"/environ || return 0 ;; esac
  [ "$s_active" = inactive ] || systemctl reset-failed "$s_name" 2>/dev/null || :
  s_with=
  [ "$s_active" != active ] || for s_c in "$@"; do ! systemctl is-active --quiet "$s_c" || s_with="$s_with $s_c"; done
  [ -z "$s_change" ] || s_list units "$s_name" $s_with
  systemctl restart --no-block $s_with "$s_name"
}
