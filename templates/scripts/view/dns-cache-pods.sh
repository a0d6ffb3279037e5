# Prints NAMESPACE/NAME of each pod that runs here and has ADDRESS among its name servers; nothing on a host without FILE, the DNS cache's.
#
# TASKS are the directories in which containerd may keep a bundle for each container that it runs. Of a pod its sandbox is read: nobody but containerd
# writes its resolv.conf, and one that was stopped has no process.

[ -e "$FILE" ] || exit 0
for s_tasks in $TASKS; do
  grep -soH '"io.kubernetes.cri.container-type":"sandbox".*"io.kubernetes.cri.sandbox-namespace":"[^"]*' "$s_tasks"/*/config.json
done | while IFS= read -r s_found; do
  s_pid=
  # The number has no end of line.
  read -r s_pid <"${s_found%%/config.json:*}/init.pid" || [ -n "$s_pid" ] || continue
  s_name=${s_found##*'sandbox-name":"'}
  while read -r s_line; do
    [ "$s_line" != "nameserver $ADDRESS" ] || echo "${s_found##*\"}/${s_name%%\"*}"
  done <"/proc/$s_pid/root/etc/resolv.conf" || :
done
