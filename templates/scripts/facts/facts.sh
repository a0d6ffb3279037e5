# Prints the host facts that planning needs, as sections of raw lines up to `@facts end`: see factsScript. Any tool may be missing. The
# script does not exit, read standard input, change the host or wait for the network. It runs in its own subshell.
#
# PEERS are the addresses of other hosts and of a Service, whose routes are looked up. POD is an address in the pod network, or empty.

# Directories whose file systems hold what Slipway installs and what Kubernetes writes. Mounts at these and at some parents are reported.
f_directories='/ /opt /var/lib /var/lib/etcd /var/lib/containerd /var/lib/slipway-containerd /var/lib/kubelet /var/log'
# Directories that daemons use under a fixed name, which must be the real path because pod mounts are found by it.
f_fixed='/opt/slipway /var/lib/slipway /var/lib/etcd /var/lib/kubelet /var/lib/containerd /var/lib/slipway-containerd'
# One-line files that are reported as they are.
f_files='/proc/sys/kernel/hostname /proc/1/comm /proc/1/stat /proc/uptime /etc/machine-id /sys/class/dmi/id/product_uuid
/proc/sys/kernel/random/boot_id /run/systemd/container /sys/fs/selinux/enforce /proc/sys/fs/inotify/max_user_instances
/sys/fs/cgroup/cgroup.controllers /sys/module/zfs/version /var/lib/slipway/version'
f_any='vxlan|overlay|br_netfilter|wireguard|ip_vs|nf_tables'
f_commands='apt-get dnf yum zypper tar gzip zstd base64 sha256sum flock head find sed grep awk mount umount nsenter unshare
modprobe sysctl systemctl journalctl useradd getent runuser setsid ip ss iptables ip6tables iptables-save
iptables-restore ipset ipvsadm nft conntrack ethtool socat wg haproxy curl wget docker dockerd podman containerd
kubelet kubeadm firewall-cmd ufw setenforce'
# The names of Slipway's units. Drop-ins with these names are reported too, because they would modify those units.
f_units='etcd kube-apiserver kube-controller-manager kube-scheduler containerd kubelet kube-proxy flanneld kube-router'
# For each installer, paths that only it creates. The `slipway` paths distinguish a managed host from one in another cluster; on a managed
# host, the `kubernetes` paths are Slipway's too. The existence of Slipway's two directories proves nothing, because they may be mount
# points.
f_traces='slipway /var/lib/slipway/owned /opt/slipway/bin/kubelet /opt/slipway/bin/etcd
kubeadm /etc/kubernetes/manifests/kube-apiserver.yaml /etc/kubernetes/manifests/etcd.yaml /var/lib/kubelet/kubeadm-flags.env
kubernetes /etc/kubernetes/admin.conf /etc/kubernetes/kubelet.conf /etc/kubernetes/pki /var/lib/etcd/member /var/lib/kubelet/pki
k3s /etc/rancher/k3s /var/lib/rancher/k3s /usr/local/bin/k3s
rke2 /etc/rancher/rke2 /var/lib/rancher/rke2 /usr/local/bin/rke2
rancher /opt/rke /var/lib/rancher/rke /etc/kubernetes/ssl/kube-ca.pem
kubeasz /etc/kubeasz /opt/kube/bin
kubespray /etc/kubernetes/kubeadm-config.yaml /etc/kubernetes/kubelet.env /etc/nginx-proxy
kubekey /etc/kubekey /usr/local/bin/kube-scripts
sealos /var/lib/sealos /root/.sealos
k0s /etc/k0s /var/lib/k0s /usr/local/bin/k0s
microk8s /var/snap/microk8s
minikube /var/lib/minikube
openshift /etc/origin /var/lib/microshift /etc/mcs-machine-config-content.json'

set +e +u +f
LC_ALL=C
PATH=$PATH:/usr/sbin:/usr/bin:/sbin:/bin
export LC_ALL PATH
f_section() { printf '\n@facts %s\n' "$1"; }
f_say() { printf '%s %s\n' "$1" "$2"; }
# Replaces cat for short files: starting a process takes ten times as long, and every run queries every host.
f_show() { while IFS= read -r f_l || [ -n "$f_l" ]; do printf '%s\n' "$f_l"; done <"$1"; }
f_has() { command -v "$1" >/dev/null; }

# read takes one byte at a time, which yields only the first digit of a number under /proc/sys. grep and cat read all of it.
f_section values
f_v=$(uname -rm)
f_kernel=${f_v% *}
f_say kernel "$f_kernel"
f_say arch "${f_v##* }"
f_say bits "$(getconf LONG_BIT)"
f_say cpus "$(nproc || grep -c '^processor' /proc/cpuinfo)"
f_has systemctl && f_say systemd "$(systemctl --version)"
f_iptables=
f_has iptables && f_iptables=$(iptables -V) && f_say iptables "$f_iptables"
[ -e /sys/fs/cgroup/cgroup.controllers ] && f_say cgroup 2
# Detect the cgroup driver from the pods' cgroups, which are never edited by hand. If there are none, or some of each driver, use the
# kubelet's configuration.
if [ -e /var/lib/slipway/owned ]; then
  f_v=
  for f_p in /sys/fs/cgroup /sys/fs/cgroup/pids; do
    [ -d $f_p/kubepods ] && f_v="$f_v cgroupfs"
    [ -d $f_p/kubepods.slice ] && f_v="$f_v systemd"
  done
  case $f_v in ' cgroupfs' | ' systemd') ;; *) f_v= ;; esac
  f_say driver "${f_v:-$(sed -n 's/^cgroupDriver: "\(.*\)"$/\1/p' /var/lib/kubelet/config.yaml)}"
fi
# With input logging, sudo passes standard input through its own pipe.
f_v=
read -r f_v </proc/$PPID/comm
[ "$f_v" = sudo ] && [ -e /proc/$PPID/fd/0 ] && [ ! /proc/$$/fd/0 -ef /proc/$PPID/fd/0 ] && f_say sudo records
f_section files
grep -sH '' $f_files

f_section os
f_show /etc/os-release || f_show /usr/lib/os-release
f_section memory
head -n 5 /proc/meminfo || cat /proc/meminfo
f_section swaps
f_show /proc/swaps
f_section boot
# Includes Slipway's own file. The parser determines which files override it.
grep -sHnE '^[[:space:]]*-?[a-z]+[./]' /etc/sysctl.d/zz*.conf /run/sysctl.d/zz*.conf /usr/local/lib/sysctl.d/zz*.conf /usr/lib/sysctl.d/zz*.conf /etc/sysctl.conf
# These call swapon themselves.
for f_u in zramswap zram-config armbian-zram-config dphys-swapfile; do
  for f_p in /etc/systemd/system/*.wants/$f_u.service; do [ -e "$f_p" ] && f_say swap $f_u.service; done
done
[ -e /run/cloud-init/status.json ] && [ ! -e /run/cloud-init/result.json ] && echo cloud-init
[ -e /sys/fs/selinux/enforce ] && grep -qiE '^SELINUX="?enforcing' /etc/selinux/config && ! grep -qw enforcing=0 /proc/cmdline && echo selinux
f_section cgroups
[ -e /sys/fs/cgroup/cgroup.controllers ] || f_show /proc/cgroups

f_section disks
# A node has hundreds of mounts and read takes one byte at a time, so filter them first.
set --
for f_p in $f_directories /usr /var $f_fixed; do set -- "$@" -e "^[^ ]* $f_p "; done
f_mounts=$(grep -a "$@" /proc/self/mounts)
case $f_mounts in *' /opt/slipway '*) f_directories="$f_directories /opt/slipway" ;; esac
f_dirs=
for f_p in $f_directories; do
  f_e=$f_p
  while [ ! -e "$f_e" ]; do f_e=${f_e%/*}; [ -n "$f_e" ] || f_e=/; done
  f_say "path $f_p" "$f_e"
  case " $f_dirs " in *" $f_e "*) ;; *) f_dirs="$f_dirs $f_e" ;; esac
done
stat -f -c 'size %n %S %a %b %T' $f_dirs
f_mounted=' '
f_mount() {
  f_mounted="$f_mounted$1 " f_v=$2
  for f_o in ro noexec; do case ,$3, in *,$f_o,*) f_v="$f_v $f_o" ;; esac; done
  f_say "mount $1" "$f_v"
}
set -f
IFS='
'
set -- $f_mounts
unset IFS
for f_l; do f_mount ${f_l#* }; done
set +f
for f_p in $f_fixed; do
  f_e=$f_p
  while [ -n "$f_e" ] && [ ! -L "$f_e" ]; do f_e=${f_e%/*}; done
  [ -z "$f_e" ] || f_say "moved $f_p $f_e" "$(readlink -f "$f_e")"
done
# Reports a mount point at or above one of these directories that is configured in fstab or a mount unit, but is not mounted.
f_due() {
  case " $f_fixed " in *" $1 "* | *" $1/"*) ;; *) return ;; esac
  case $f_mounted in *" $1 "*) ;; *) [ -z "$1" ] || f_say unmounted "$1" ;; esac
}
while read -r f_d f_p f_rest || [ -n "$f_d" ]; do case $f_d in '#'*) ;; *) f_due "${f_p%/}" ;; esac; done </etc/fstab
for f_u in /etc/systemd/system/var*.mount /etc/systemd/system/opt*.mount; do
  while IFS='=' read -r f_d f_p; do [ "$f_d" != Where ] || f_due "${f_p%/}"; done <"$f_u"
done

f_section link
ip -o link show
f_section address
ip -o addr show
f_section route
ip -4 route show
f_way() { printf 'to %s ' "$1"; ip route get "$1" || echo; }
f_section ways
for f_p in $PEERS; do f_way "$f_p"; done
# If the host has routing rules beyond the kernel's three defaults, print the route to a pod from each of its addresses. Skipped if a rule
# like wg-quick's gives the main table's routes precedence.
f_section detours
f_v=$(ip -4 rule show)
case $f_v in
  *suppress_prefixlength*) ;;
  *from*from*from*from*)
    [ -z "$POD" ] || ip -4 -o addr show scope global | awk -v pod="$POD" '$2 != "kube-ipvs0" && ++n <= 64 { sub("/.*", "", $4); print "route get", pod, "from", $4 }' | ip -force -batch - ;;
esac

f_section features
f_d=/lib/modules/$f_kernel
f_now=$(grep -oE "^($f_any) " /proc/modules; grep -oE "/($f_any)[.]ko" "$f_d/modules.builtin")
f_later=
f_v=
read -r f_v </proc/sys/kernel/modules_disabled
[ "$f_v" = 1 ] || f_later=$(grep -oE "^[^:]*/($f_any)[.]ko" "$f_d/modules.dep")
# Returns 0 if the feature is usable without loading a module, 1 if a module must be loaded, and 2 if unknown.
f_module() {
  case $f_now in "$1 "*|*"
$1 "*|*"/$1.ko"*) return 0 ;; esac
  case $f_later in *"/$1.ko"*) return 1 ;; esac
  return 2
}
# Features that need a module to be loaded are assumed to work. The others are tested together in one network namespace.
f_believe() { f_module "$1"; [ $? = 1 ]; }
f_try='echo tried;'
f_link() { if f_believe "$1"; then f_say "$1" yes; else f_try="$f_try ip link add name sw$$ $2 && ip link del name sw$$ && echo $1 yes;"; fi; }
IFS='|'
for f_v in $f_any; do f_believe "$f_v" && f_say unloaded "$f_v"; done
unset IFS
# Finds modules that are disabled as hardening guides recommend. A blacklisted module can be loaded by name, but is not loaded at boot.
[ -z "$f_later" ] || grep -HE "^(blacklist +($f_any) *\$|install +($f_any) +[/a-z]*/(true|false))" /etc/modprobe.d/*.conf | while IFS=': ' read -r f_p f_v f_l f_rest; do
  case $f_later in *"/$f_l.ko"*) f_say "barred $f_l" "$f_p" ;; esac
done
f_link vxlan 'type vxlan id 4093 dstport 0'
f_link wireguard 'type wireguard'
if f_believe nf_tables || f_module nf_tables; then f_say nftables yes
elif f_has nft; then f_try="$f_try nft list tables >/dev/null && echo nftables yes;"
else case $f_iptables in *nf_tables*) f_try="$f_try iptables -S OUTPUT >/dev/null && echo nftables yes;" ;; esac
fi
f_v=$(unshare -n sh -c "$f_try")
case $f_v in tried*) ;; *) f_v=$(sh -c "$f_try") ;; esac
printf '%s\n' "$f_v"
if f_believe overlay || grep -qw overlay /proc/filesystems; then f_say overlay yes
elif unshare -m sh -c 'mount -t tmpfs t /mnt && cd /mnt && mkdir l u w m && mount -t overlay o -o lowerdir=l,upperdir=u,workdir=w m'; then f_say overlay yes
fi
if [ -e /proc/sys/net/bridge/bridge-nf-call-iptables ] || f_believe br_netfilter; then f_say bridge yes; fi
# Finds bridges that connect guests to a host network, through a NIC or a device stacked on NICs, and whose traffic bypasses iptables so
# far.
f_v=
read -r f_v </proc/sys/net/bridge/bridge-nf-call-iptables
[ "$f_v" = 1 ] || for f_p in /sys/class/net/*/brif; do
  set -- "$f_p"/*
  [ $# -gt 1 ] && for f_e; do
    set -- "/sys/class/net/${f_e##*/}"/lower_*
    [ -e "$1" ] || [ -e "/sys/class/net/${f_e##*/}/device" ] && { f_e=${f_p%/brif}; f_say unfiltered "${f_e##*/}"; break; }
  done
done
[ -c /dev/net/tun ] && f_say tun yes
if [ -e /proc/net/ip_vs ] || f_believe ip_vs; then f_say ipvs yes; fi
f_c=/proc/sys/net/netfilter/nf_conntrack_max
if [ -e $f_c ]; then
  f_v=$(cat $f_c)
  [ -w $f_c ] && [ -n "$f_v" ] && ( echo "$f_v" >$f_c ) && f_say conntrack yes
elif [ ! -e /run/systemd/container ]; then f_say conntrack yes
fi
if [ -e /run/systemd/container ]; then
  [ -w /proc/sys/kernel/panic ] || f_say lacks sysctls
  ( : </dev/kmsg ) || f_say lacks kmsg
fi
( echo -999 >/proc/self/oom_score_adj ) && f_say oom yes

f_section chains
f_decides='^-P|^-A INPUT( -m comment --comment ("[^"]*"|[^ ]+))? -j (DROP|REJECT)( |$)'
if ! f_believe nf_tables; then
  if f_has nft; then
    nft list chains | while IFS= read -r f_l; do
      set -- $f_l
      case $f_l in
        table*) f_table="$2 $3"; printf '%s\n' "$f_l" ;;
        *'chain '*) f_chain=$2 ;;
        *'type filter hook '[ifo]*)
          printf '\tchain %s {\n%s\n' "$f_chain" "$f_l"
          case "$f_table $f_chain $4 $f_l" in
            'ip filter INPUT '* | *' kube-proxy '* | *' firewalld '*) ;;
            *' input '*'policy accept'*) nft list chain $f_table "$f_chain" | sed -n '/^\t\t/h; ${x;s/^\t*/last /p;}' ;;
          esac ;;
      esac
    done
  fi
  case $f_iptables in *nf_tables*) { f_has nft || { iptables -S FORWARD; iptables -S OUTPUT; }; iptables -S INPUT; } | grep -E "$f_decides" ;; esac
fi
if grep -qx filter /proc/net/ip_tables_names; then
  f_l=iptables
  f_has iptables-legacy && f_l=iptables-legacy
  $f_l -S OUTPUT | grep '^-P'
  f_v=$({ $f_l -S FORWARD; $f_l -S INPUT; } | grep -E "$f_decides")
  printf '%s\n' "$f_v"
  case "$f_l $f_v" in *-legacy*DROP* | *-legacy*REJECT*) echo legacy drops ;; esac
fi
for f_p in /etc/iptables/rules.v4 /etc/sysconfig/iptables; do [ -e $f_p ] && grep -qE '^-A (KUBE|FLANNEL|CNI|SLIPWAY)-' $f_p && f_say saved $f_p; done
f_section admitted
f_show /etc/slipway/forwarding/ports

f_section services
for f_u in firewalld ufw docker nftables fapolicyd; do
  for f_p in /etc/systemd/system/*.target.wants/$f_u.service; do [ -e "$f_p" ] && f_say "$f_u" enabled; done
done
[ -d /etc/fapolicyd ] && grep -rqsF /opt/slipway/ /etc/fapolicyd && f_say fapolicyd-rules enabled
# A network manager that Slipway has configured counts as enabled even while stopped. Otherwise flanneld would be restarted whenever it
# starts or stops.
[ -e /etc/NetworkManager/conf.d/slipway.conf ] && f_say NetworkManager enabled
[ -e /etc/systemd/network/00-slipway.network ] && f_say systemd-networkd enabled
# `systemctl show` would fetch every property of each unit, which takes three times as long.
set -- firewalld ufw docker nftables fapolicyd NetworkManager systemd-networkd
[ -d /run/systemd/system ] && for f_v in $(systemctl is-active "$@"); do f_say "$1" "$f_v"; shift; done
[ -e /etc/ufw/ufw.conf ] && grep '^ENABLED=' /etc/ufw/ufw.conf

f_section sockets
if f_has ss; then ss -lntup; else
  for f_p in tcp tcp6 udp udp6; do while read -r f_l; do f_say "$f_p" "$f_l"; done </proc/net/$f_p; done
fi

f_section resolv
for f_p in /etc/resolv.conf /run/systemd/resolve/resolv.conf; do [ -r $f_p ] && { f_say file $f_p; grep -E '^[[:space:]]*nameserver' $f_p; }; done
f_section commands
for f_p in $f_commands; do f_has $f_p && echo $f_p; done
f_section cluster
grep -hoE '"(cluster|host)" *: *"[^"]*"|"version" *: *[0-9]+|"(slipway-)?containerd.service"|--(node-ip=|initial-advertise-peer-urls=https://)[0-9.]+' \
  /var/lib/slipway/state.json /etc/systemd/system/kubelet.service /etc/systemd/system/etcd.service
f_v=
read -r f_v </var/lib/slipway/cluster-id
[ -z "$f_v" ] || f_say id "$f_v"
# Only on managed hosts: other installers keep their CA certificate at the same path.
[ -d /var/lib/slipway ] && f_v=$(sha256sum /etc/kubernetes/pki/ca.crt) && f_say authority "$f_v"
f_section leftovers
printf '%s\n' "$f_traces" | while read -r f_of f_paths; do
  for f_p in $f_paths; do [ -e "$f_p" ] && f_say "$f_of" "$f_p"; done
done
f_dirs='/etc/systemd/system /usr/lib/systemd/system'
[ -L /lib ] || f_dirs="$f_dirs /lib/systemd/system"
set --
for f_d in $f_dirs; do
  for f_u in $f_units; do
    for f_p in $f_d/$f_u.service $f_d/$f_u.service.d/*.conf; do [ -f "$f_p" ] && set -- "$@" "$f_p"; done
  done
done
[ $# = 0 ] || grep -Li slipway "$@" | while read -r f_p; do
  case $f_p in
    # A drop-in that only sets a proxy or a limit is valid for any containerd.
    */containerd.service.d/*) ! grep -q '^[[:space:]]*ExecStart=' "$f_p" || f_say containerd "$f_p" ;;
    */containerd.service) f_say containerd "$f_p" ;;
    *) f_say unit "$f_p" ;;
  esac
done
for f_p in /etc/cni/net.d/*.conf /etc/cni/net.d/*.conflist /etc/cni/net.d/*.json; do
  [ -f "$f_p" ] || continue
  # Multus is meant to come first: it delegates each pod to the next configuration.
  case $f_p in *multus*) [ ! -e /var/lib/slipway/owned ] || continue ;; esac
  f_say cni "$f_p"
done
f_section end
