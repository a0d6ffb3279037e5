# Prints `runs DAEMON VERSION` for each of DAEMONS that is running or installed, and `flag DAEMON NAME=VALUE` for each of FLAGS (separated
# by |) that it was started with. Both come from /proc, so files changed since the start do not matter. BIN has Slipway's programs. Also
# prints `endpoint HOST:PORT` for the kubelet's API endpoint, `domain NAME` for its cluster domain, `backend TYPE [MTU]` for flannel's
# backend, and `api-age SECONDS` for the API server's uptime.
#
# All running daemons are inspected together, because one process per daemon and query took longer than all other host queries combined. A
# daemon that is restarting is read from its files, like a stopped one; otherwise it would report nothing and escape the safety checks.
# Follows engine/state.sh, which has queried systemd.

sed -n 's#^ *server: "\{0,1\}https://\([^"]*\).*#endpoint \1#p
s#^clusterDomain: "\{0,1\}\([^"]*\).*#domain \1#p
s#^ *"Backend": { "Type": "\([^"]*\)"\(, "MTU":\( [0-9]*\)\)\{0,1\}.*#backend \1\3#p' /etc/kubernetes/kubelet.conf /var/lib/kubelet/config.yaml /etc/flannel/net-conf.json 2>/dev/null
s_version_of() { s_in_path="s#.*/$1/\([0-9][0-9A-Za-z.+-]*\)/$1.*#runs $1 \1#p"; }
s_to_be_started() {
  [ -L "$BIN/$1" ] || [ -e "/etc/systemd/system/$1.service" ] || [ -e "/usr/lib/systemd/system/$1.service" ] || return 0
  s_version_of "$1"
  readlink "$BIN/$1" | sed -n "$s_in_path"
  cat "/etc/systemd/system/$1.service" "/usr/lib/systemd/system/$1.service" 2>/dev/null | sed -nE "s/^ *//; s/ *\\\\$//; s/\"//g; s#^--($FLAGS)=(.*)#flag $1 \1=\2#p"
}
s_asked='' s_programs='' s_lines='' s_told='' s_id='' s_pid=''
while IFS='=' read -r s_key s_value; do
  case $s_key in
    Id) s_id=${s_value%.service} ;;
    MainPID) s_pid=$s_value ;;
    # An empty line separates two units. A timer has no MainPID.
    '') s_id='' s_pid='' ;;
  esac
  case " $DAEMONS " in *" $s_id "*) [ -n "$s_pid" ] || continue ;; *) continue ;; esac
  # Field 22 is the start time, in hundredths of a second since boot: proc_pid_stat(5).
  [ "$s_id" != kube-apiserver ] || [ "$s_pid" = 0 ] || awk 'NR == 1 { up = $1 } NR == 2 { printf "api-age %d\n", up - $22 / 100 }' /proc/uptime "/proc/$s_pid/stat"
  if s_runs_program "$s_pid"; then
    s_asked="$s_asked $s_id:$s_pid" s_programs="$s_programs /proc/$s_pid/exe" s_lines="$s_lines /proc/$s_pid/cmdline"
    s_version_of "$s_id"
    s_told="$s_told
\#^/proc/$s_pid/exe #$s_in_path
s#^/proc/$s_pid/cmdline:--#flag $s_id #p"
  else
    s_to_be_started "$s_id"
  fi
  s_id='' s_pid=''
done <<END
$s_units
END
[ -z "$s_told" ] || {
  find $s_programs -maxdepth 0 -printf '%p %l\n'
  grep -azosHE -e "^--($FLAGS)=.*" $s_lines | tr '\0' '\n'
} | sed -n "$s_told"
for s_a in $s_asked; do s_runs_program "${s_a#*:}" || s_to_be_started "${s_a%:*}"; done
