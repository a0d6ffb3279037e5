# Prints `runs DAEMON VERSION` for what of DAEMONS runs on the host, or is there to be started, and `flag DAEMON NAME=VALUE` of FLAGS (with | between them) as it was
# started with. A process says it of itself: /proc has its program and its command line, whatever files were changed since. BIN has our programs.
# Prints `endpoint HOST` for where the kubelet is sent to reach the API, `domain NAME` for its cluster domain, and `api-age SECONDS` for how long its API server runs.
#
# What runs is asked about together: a process for each daemon and question took longer than everything else that a host is asked.

sed -n 's#^ *server: "\{0,1\}https://\([^:"]*\).*#endpoint \1#p' /etc/kubernetes/kubelet.conf 2>/dev/null
sed -n 's#^clusterDomain: "\{0,1\}\([^"]*\).*#domain \1#p' /var/lib/kubelet/config.yaml 2>/dev/null
s_units='' s_programs='' s_lines='' s_told='' s_id='' s_pid=''
for s_d in $DAEMONS; do s_units="$s_units $s_d.service"; done
while IFS='=' read -r s_key s_value; do
  case $s_key in
    Id) s_id=${s_value%.service} ;;
    MainPID) s_pid=$s_value ;;
  esac
  [ -n "$s_id" ] && [ -n "$s_pid" ] || continue
  s_version="s#.*/$s_id/\([0-9][0-9A-Za-z.+-]*\)/$s_id.*#runs $s_id \1#p"
  if [ "$s_pid" != 0 ]; then
    s_programs="$s_programs /proc/$s_pid/exe" s_lines="$s_lines /proc/$s_pid/cmdline"
    # The 22nd word is its start, in hundredths of a second since the boot: proc_pid_stat(5).
    [ "$s_id" != kube-apiserver ] || awk 'NR == 1 { up = $1 } NR == 2 { printf "api-age %d\n", up - $22 / 100 }' /proc/uptime "/proc/$s_pid/stat"
    s_told="$s_told
\#^/proc/$s_pid/exe #$s_version
s#^/proc/$s_pid/cmdline:--#flag $s_id #p"
  elif [ -L "$BIN/$s_id" ] || [ -e "/etc/systemd/system/$s_id.service" ] || [ -e "/usr/lib/systemd/system/$s_id.service" ]; then
    readlink "$BIN/$s_id" | sed -n "$s_version"
    cat "/etc/systemd/system/$s_id.service" "/usr/lib/systemd/system/$s_id.service" 2>/dev/null | sed -nE "s/^ *//; s/ *\\\\$//; s/\"//g; s#^--($FLAGS)=(.*)#flag $s_id \1=\2#p"
  fi
  s_id='' s_pid=''
done <<END
$(systemctl show -p Id,MainPID $s_units)
END
[ -z "$s_told" ] || {
  find $s_programs -maxdepth 0 -printf '%p %l\n'
  grep -azosHE -e "^--($FLAGS)=.*" $s_lines | tr '\0' '\n'
} | sed -n "$s_told"
