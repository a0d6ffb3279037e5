#!/usr/bin/env bash
# An upgrade by hand, as a careful administrator has it in a script: bytes first, then the control planes, then each node without its pods. It is the
# yardstick for `slipway upgrade`, and works on a cluster that slipway has installed. It saves nothing, and puts nothing back.
#
#   bench/upgrade.sh --binaries DIR --key FILE --known-hosts FILE NAME=ADDRESS...
#
# Control planes have names that begin with cp-. The directory is that of bench/install.sh.
set -euo pipefail
binaries='' key='' known_hosts=''
while [[ ${1-} == --* ]]; do
  case $1 in
    --binaries) binaries=$2 ;;
    --key) key=$2 ;;
    --known-hosts) known_hosts=$2 ;;
    *) echo "unknown option $1" >&2; exit 3 ;;
  esac
  shift 2
done
[[ $binaries && $key && $known_hosts && $# -ge 1 ]] || { sed -n '5s/^# *//p' "$0" >&2; exit 3; }

options=(-i "$key" -o UserKnownHostsFile="$known_hosts" -o BatchMode=yes)
servers='etcd etcdctl etcdutl kube-apiserver kube-controller-manager kube-scheduler kubectl'
on() { ssh "${options[@]}" "root@${1#*=}" "$2"; }
first=$1
kubectl() { on "$first" "/opt/slipway/bin/kubectl --kubeconfig=/etc/kubernetes/super-admin.conf $*"; }
# swap BINARY...: shell text that puts them in the place of those that units run.
swap() { echo "cd /root/new; for f in $*; do cp --remove-destination \$f /opt/slipway/bin/\$f; done"; }

deliver() {
  local files='kubelet kube-proxy'
  [[ $1 != cp-* ]] || files="$servers $files"
  # shellcheck disable=SC2086 # A list of names.
  tar -chf - -C "$binaries" $files | gzip -1 | on "$1" 'mkdir -p /root/new; tar -xzf - -C /root/new'
}
pids=()
for host; do deliver "$host" & pids+=($!); done
for pid in "${pids[@]}"; do wait "$pid"; done

for host; do
  [[ $host == cp-* ]] || continue
  # shellcheck disable=SC2086
  on "$host" "set -e
cmp -s /root/new/etcd /opt/slipway/bin/etcd || etcd=etcd
$(swap $servers)
systemctl restart \$etcd kube-apiserver
until /opt/slipway/bin/kubectl --kubeconfig=/etc/kubernetes/super-admin.conf get --raw /readyz >/dev/null 2>&1; do sleep 0.5; done
systemctl restart kube-controller-manager kube-scheduler"
done

for host; do
  node=${host%%=*}
  kubectl "drain $node --ignore-daemonsets --delete-emptydir-data --timeout=300s" >/dev/null
  on "$host" "$(swap kubelet kube-proxy); systemctl restart kubelet kube-proxy"
  version=$("$binaries/kubelet" --version)
  until [[ $(kubectl "get node $node -o jsonpath='{.status.nodeInfo.kubeletVersion} {.status.conditions[?(@.type==\"Ready\")].status}'") == "${version#Kubernetes } True" ]]; do
    sleep 0.5
  done
  kubectl "uncordon $node" >/dev/null
done
