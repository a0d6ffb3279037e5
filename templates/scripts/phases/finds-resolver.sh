# Behind node-as-before.sh: fails where the kubelet runs with FILE for its --resolv-conf, and that is not there. It reads it for every new pod, and stays ready
# without it (kubernetes, GetPodDNS in pkg/kubelet/network/dns). One that was put back runs without the flag.

[ -e "$FILE" ] || ! grep -qzxF -e "--resolv-conf=$FILE" "/proc/$(systemctl show -P MainPID kubelet.service)/cmdline" ||
  s_not_yet "the kubelet would start no pod: its --resolv-conf, $FILE, does not exist"
