# Prints NAMESPACE/NAME for each running pod on this host that uses ADDRESS as a name server. Prints nothing if FILE, a file of the DNS
# cache, does not exist.
#
# TASKS are the directories in which containerd may keep the bundles of running containers. Only a pod's sandbox is read, because only
# containerd writes its resolv.conf. A stopped sandbox has no process.

[ -e "$FILE" ] || exit 0
for s_tasks in $TASKS; do
  grep -soH '"io.kubernetes.cri.container-type":"sandbox".*"io.kubernetes.cri.sandbox-namespace":"[^"]*' "$s_tasks"/*/config.json
done | while IFS= read -r s_found; do
  s_pid=
  # The PID file has no trailing newline.
  read -r s_pid <"${s_found%%/config.json:*}/init.pid" || [ -n "$s_pid" ] || continue
  s_name=${s_found##*'sandbox-name":"'}
  while read -r s_line; do
    [ "$s_line" != "nameserver $ADDRESS" ] || echo "${s_found##*\"}/${s_name%%\"*}"
  done <"/proc/$s_pid/root/etc/resolv.conf" || :
done
