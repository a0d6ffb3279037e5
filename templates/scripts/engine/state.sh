# Follows program.sh. Prints the host state that a plan is compared with, as sections of lines. It does not exit, read standard input or
# change anything. Only configuration is hashed: binaries are recognized by their modes and by the size and time recorded when they were
# verified.
#
# ROOTS are the directories and files whose contents Slipway manages. DIRECTORIES are listed without their contents. UNITS and SYSCTLS
# (written with slashes) are reported. USERS and their groups are looked up by name, because a directory service enumerates either no users
# or thousands. WANTS holds the links of units enabled at boot, OPT holds the delivered files, and RECORD is the list of completed steps.
#
# `s_units` keeps systemd's output about UNITS for the probes that follow.

echo '@list'
find "$WANTS" -maxdepth 1 -type l -printf '%y %m %u:%g %p\t%l\n' 2>/dev/null
find -H $DIRECTORIES -maxdepth 0 -printf '%y %m %u:%g %p\t%l\n' 2>/dev/null
find $ROOTS -maxdepth 8 \( -type f -o -type d -o -type l \) -printf '%y %m %u:%g %p\t%l\n' 2>/dev/null
echo '@hash'
find $ROOTS -maxdepth 8 -type f -size -2048k -exec sha256sum {} + 2>/dev/null
echo '@opt'
find -H "$OPT" -mindepth 3 -maxdepth 3 -type f ! -name .manifest -user root -perm -0444 ! -perm /022 \
  \( -perm -0111 -o -name '*.tar' -o -name SHA256SUMS \) -printf '%P %s %T@\n' 2>/dev/null
echo '@manifest'
awk '{ print FILENAME, $0 }' "$OPT"/*/*/.manifest 2>/dev/null
# A unit's settings are read from its process. A process that is not running the unit's program would appear to have other settings and
# cause a needless restart, so the query is retried for 2 s.
s_programs_run() { for s_p in $s_pids; do s_runs_program "$s_p" || return 1; done; }
s_read_units() {
  s_units=$(systemctl show -p Id,LoadState,ActiveState,Job,MainPID,NRestarts,NeedDaemonReload,FragmentPath $UNITS 2>/dev/null) s_pids='' s_digests=''
  for s_u in $s_units; do case $s_u in MainPID=[1-9]*) s_pids="$s_pids ${s_u#*=}" && set -- "$@" "/proc/${s_u#*=}/environ" ;; esac; done
  s_programs_run && s_ran=true || s_ran=false
  [ $# = 0 ] || s_digests=$(grep -aozHs 'SLIPWAY_INPUTS=[0-9a-f]*' "$@" | tr '\0' '\n')
  $s_ran && s_programs_run
}
s_tries=20
until s_read_units || [ $((s_tries -= 1)) = 0 ]; do sleep 0.1; done
printf '%s\n' '@units' "$s_units" '@digests' "$s_digests" '@replaced'
set --
for s_p in $s_pids; do set -- "$@" "/proc/$s_p/exe"; done
[ $# = 0 ] || find "$@" -maxdepth 0 -lname "$OPT/* (deleted)" 2>/dev/null
echo '@record'
cat "$RECORD" 2>/dev/null
echo '@users'
for s_u in $USERS; do getent passwd "$s_u" >/dev/null && getent group "$s_u" >/dev/null && echo "$s_u"; done
echo '@sysctls'
set --
for s_k in $SYSCTLS; do [ -r "/proc/sys/$s_k" ] && set -- "$@" "/proc/sys/$s_k"; done
[ $# -gt 0 ] && awk '{ gsub(/\t/, " "); print substr(FILENAME, 11) "=" $0 }' "$@"
set --
