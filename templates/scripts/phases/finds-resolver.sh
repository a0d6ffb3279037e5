# Follows node-as-before.sh. Fails if the kubelet runs with --resolv-conf=FILE and FILE does not exist. The kubelet reads it for every new
# pod, but stays Ready without it (kubernetes, GetPodDNS in pkg/kubelet/network/dns). After a rollback, the kubelet runs without the flag.

[ -e "$FILE" ] || ! grep -qzxF -e "--resolv-conf=$FILE" "/proc/$(systemctl show -P MainPID kubelet.service)/cmdline" ||
  s_not_yet "the kubelet would start no pod: its --resolv-conf, $FILE, does not exist"
