# Follows steps.sh, for steps that manage systemd units.
#
# `s_unit NAME FILE CLIENT...` makes systemd load a unit and enables it at boot. systemd loads a new unit automatically, so daemon-reload,
# which runs all generators, is skipped where possible. It is still needed if systemd saw the unit while its file was missing, because the
# unit then stays broken. systemd unloads an unreferenced unit and would reread it for every query, so one query fetches all properties. The
# unit is enabled by a link in WANTS: after `systemctl enable`, systemd 254 and later reports every unit as outdated until the next reload,
# and systemctl takes ten times as long as ln.
#
# `s_restart NAME DIGEST CLIENT...`, called after `s_unit`, makes the unit run with the settings that DIGEST identifies. It only queues the
# job; waiting for readiness is a separate step. A unit that already runs with these settings is left alone, so repeating the step is
# harmless. Running clients are restarted with it: systemd stops the units in reverse dependency order and starts them in dependency order.
# During a change, restarted units are recorded for rollback (see change.sh).

s_unit() {
  s_name=$1 s_file=$2; shift 2
  # Unit files in these directories take precedence over Slipway's. A link to /dev/null is a mask, which `note` has recorded for reset.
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
