#!/usr/bin/env bash
# kubeadm, driven by a script that wastes no time: everything in parallel over plain OpenSSH, images imported from archives, kubeadm called when what
# it needs has arrived. The same hosts, binaries and pod network as bench/install.sh, whose options it takes; kube-proxy runs as a unit too.
#
#   bench/kubeadm.sh --binaries DIR --key FILE --known-hosts FILE [--user root] [--state DIR] [--join] CONTROL_PLANE_ADDRESS WORKER_ADDRESS...
#
# DIR has besides a directory kubeadm/ with the program, the file `version`, and an archive for each image (see bench/binaries.mjs).
# There is no load balancer on the nodes: all talk to the one control plane. Without audit, encryption at rest, and what else is not kubeadm's default.
set -euo pipefail
umask 077
here=$(cd "$(dirname "$0")/oracle" && pwd)
. "$here/hosts.sh"

# --- before the clock -------------------------------------------------------------------------------------------------------------
for name in containerd containerd-shim-runc-v2 ctr runc kubelet kube-proxy flanneld kubectl crictl; do piece "$name" usr/local/bin "$binaries/$name"; done
piece cni opt/cni/bin "$binaries"/cni/*
piece kubeadm usr/local/bin "$binaries/kubeadm/kubeadm"
for archive in "$binaries"/kubeadm/*.tar; do piece "kubeadm-${archive##*/}" var/lib/oracle "$archive"; done
mark containerd etcd kube-apiserver kube-controller-manager kube-scheduler pause coredns node

runtime=(containerd containerd-shim-runc-v2 ctr runc containerd:)
# image NAME...: the archives of these images, each with its mark.
images() { for name; do order+=("kubeadm-$name.tar" "$name:"); done; }
order=("${runtime[@]}")
images pause etcd kube-apiserver
order+=(kubelet kubeadm kubectl cni)
images kube-controller-manager kube-scheduler
order+=(flanneld kube-proxy node:)
images coredns
control_plane_order=("${order[@]}" crictl)
order=("${runtime[@]}")
images pause coredns
worker_order=("${order[@]}" kubelet kubeadm cni flanneld kube-proxy node: crictl)

# --- the clock --------------------------------------------------------------------------------------------------------------------
[[ ! $prepare ]] || exit 0
start=$EPOCHREALTIME
if [[ ! $join ]]; then
  authority ca kubernetes
  echo "$(openssl rand -hex 3).$(openssl rand -hex 8)" >"$state/token"
fi
token=$(<"$state/token")

# Files of a host, from those of bench/install.sh: without the balancer, and with kubeadm's kubelet.
render() {
  local address=$1 root=$run/rendered/$1 name
  name=$(sed -n 's/^name=//p' "$run/facts.$address")
  cp -r "$here/files/all" "$root"
  rm -r "$root/var/lib/kubelet" "$root/etc/kubernetes/api-endpoint" "$root/etc/systemd/system/api-endpoint.service"
  cp -r "$here/kubeadm/." "$root"
  fill "$root" "$address" "s|@TOKEN@|$token|; s|@VERSION@|$(<"$binaries/kubeadm/version")|"
  mkdir -p "$root/etc/kubernetes/pki"
  cp "$pki/ca.crt" "$root/etc/kubernetes/pki/"
  [[ $address != "$control_plane" ]] || cp "$pki/ca.key" "$root/etc/kubernetes/pki/"
  issue "$name-proxy" ca '/CN=system:kube-proxy' clientAuth
  issue "$name-flannel" ca '/CN=slipway:flannel' clientAuth
  kubeconfig "$root/etc/kubernetes/proxy.conf" "https://$control_plane:6443" "$name-proxy"
  kubeconfig "$root/etc/kubernetes/flannel.conf" "https://$control_plane:6443" "$name-flannel"
  # Whoever joins believes the authority, and shows the token.
  printf 'apiVersion: v1\nkind: Config\nclusters: [{ name: "", cluster: { server: "https://%s:6443", certificate-authority-data: %s } }]\n' \
    "$control_plane" "$(base64 -w 0 "$pki/ca.crt")" >"$root/etc/kubernetes/discovery.conf"
}

prepare='set -eu
umask 022
arrived() { while [ ! -e "/run/oracle/$1" ]; do sleep 0.03; done; }
import() { for i; do arrived "$i"; ctr -n k8s.io images import --local "/var/lib/oracle/$i.tar" >/dev/null; done; }
tar -C / -xf -
modprobe -qa overlay br_netfilter 2>/dev/null || true
sysctl -q -e -p /etc/sysctl.d/90-kubernetes.conf || true
arrived containerd
systemctl start containerd forwarding'
first='
import pause etcd kube-apiserver kube-controller-manager kube-scheduler
kubeadm init --config /etc/kubernetes/init.yaml --skip-phases preflight,addon/kube-proxy >/run/oracle.kubeadm 2>&1 || { cat /run/oracle.kubeadm >&2; exit 1; }'
# kubeadm would look for the API server every five seconds.
further='
import pause
import coredns &
arrived node
arrived go
kubeadm join --config /etc/kubernetes/join.yaml --skip-phases preflight >/run/oracle.kubeadm 2>&1 || { cat /run/oracle.kubeadm >&2; exit 1; }
systemctl start --no-block flanneld kube-proxy
wait'
kubectl='kubectl --kubeconfig /etc/kubernetes/admin.conf'

# bring_up ADDRESS ORDER...
bring_up() {
  local address=$1 jobs=()
  shift
  connect "$address"
  send "$address" "$@" & jobs+=($!)
  on "$address" sh <"$here/facts.sh" >"$run/facts.$address"
  render "$address"
  local files=(tar -C "$run/rendered/$address" --owner=0 --group=0 -cf - -T "$run/files.$address")
  (cd "$run/rendered/$address" && find . ! -type d) >"$run/files.$address"
  if [[ $address == "$control_plane" ]]; then
    "${files[@]}" | on "$address" "$prepare $first"
    milestone 'kubeadm init done'
    : >"$run/init.done"
    cat "$here"/manifests/1-access/clusterrole{,binding}-flannel.json | on "$address" "$kubectl create -f - >/dev/null
systemctl start --no-block flanneld kube-proxy
until [ -e /run/oracle/coredns ]; do sleep 0.03; done
ctr -n k8s.io images import --local /var/lib/oracle/coredns.tar >/dev/null"
  else
    "${files[@]}" | on "$address" "$prepare $further" & jobs+=($!)
    await "$run/init.done"
    on "$address" 'mkdir -p /run/oracle; : >/run/oracle/go' </dev/null
  fi
  wait "${jobs[@]}"
}

# A host that fails ends it all.
host() (
  trap '[[ $? == 0 ]] || kill $$' EXIT
  bring_up "$@"
)
jobs=()
if [[ $join ]]; then
  : >"$run/init.done"
  connect "$control_plane"
else
  host "$control_plane" "${control_plane_order[@]}" & jobs+=($!)
fi
for address in "${addresses[@]:1}"; do host "$address" "${worker_order[@]}" & jobs+=($!); done

await "$run/init.done"
for address in "${new[@]}"; do
  until name=$(sed -n 's/^name=//p' "$run/facts.$address" 2>/dev/null) && [[ $name ]]; do sleep 0.03; done
  on "$control_plane" "until $kubectl wait --for=condition=Ready node/$name --timeout=120s >/dev/null 2>&1; do sleep 0.1; done" </dev/null
done
milestone 'all nodes Ready'
if [[ ! $join ]]; then
  on "$control_plane" "$kubectl -n kube-system rollout status deployment/coredns --timeout=120s >/dev/null" </dev/null
  milestone 'CoreDNS Ready'
fi
wait "${jobs[@]}"
milestone 'everything delivered'
