#!/usr/bin/env bash
# The oracle: a Kubernetes cluster from already built binaries over plain OpenSSH, by hand and in parallel. It is the yardstick for
# `slipway apply` (same work, same hosts) and knows nothing but the case that it measures: one control plane, root over SSH, Debian.
#
#   bench/install.sh --binaries DIR --key FILE --known-hosts FILE [--user root] [--state DIR] [--join] [--prepare] CONTROL_PLANE_ADDRESS WORKER_ADDRESS...
#
# DIR holds etcd etcdctl kube-apiserver kube-controller-manager kube-scheduler kubelet kube-proxy kubectl containerd containerd-shim-runc-v2 ctr
# crictl runc flanneld coredns pause (all static), and cni/ with the CNI plugins; optionally packages/ with HAProxy's .deb files for hosts that should not
# ask their mirror. On the first run compressed pieces and an image archive are made in DIR; that is not part of the times.
# Prints seconds since the start per milestone. The state directory gets the CAs and all keys. ORACLE_KEEP=1 keeps what was rendered.
# --join: the cluster is there, made with the same state directory, and these workers come to it. --prepare: makes the pieces, and no more.
set -euo pipefail
umask 077
here=$(cd "$(dirname "$0")/oracle" && pwd)
. "$here/hosts.sh"

# --- before the clock: what every install from these binaries shares ----------------------------------------------------------
[[ -e $binaries/images.tar ]] || "$here/images.sh" "$binaries" "$binaries/images.tar"
for f in "$binaries"/*; do
  case ${f##*/} in
    cni | kubeadm | pause | coredns) ;;
    images.tar) piece images.tar var/lib/oracle "$f" ;;
    *) piece "${f##*/}" usr/local/bin "$f" ;;
  esac
done
piece cni opt/cni/bin "$binaries"/cni/*

# The order in which bytes are sent is the order in which they are needed. A name ending in : is a mark for start.sh.
first_order=(etcd kube-apiserver control-plane:)
control_plane_order=(kube-controller-manager kube-scheduler controllers: containerd containerd-shim-runc-v2 ctr runc containerd: images.tar images:
  kubelet flanneld cni kube-proxy node: kubectl etcdctl crictl end:)
worker_order=(containerd containerd-shim-runc-v2 ctr runc containerd: images.tar images: kubelet flanneld cni kube-proxy node: crictl end:)
mark control-plane controllers containerd images node end

# --- the clock ------------------------------------------------------------------------------------------------------------------
[[ ! $prepare ]] || exit 0
start=$EPOCHREALTIME
if [[ $join ]]; then : >"$run/pki.done"; else cluster_pki & pki_job=$!; fi

# What the API server needs goes first, to all: until it is there, nobody else's bytes matter.
deliver() {
  if [[ $2 == control-plane ]]; then
    send "$1" "${first_order[@]}"
    : >"$run/first.done"
    send "$1" "${control_plane_order[@]}"
  else
    await "$run/first.done"
    send "$1" "${worker_order[@]}"
  fi
}

# Everything about one host up to started units; the caller runs one per host.
bring_up() {
  local address=$1 role=$2 jobs=()
  connect "$address" "${3-}"
  deliver "$address" "$role" & jobs+=($!)
  if compgen -G "$binaries/packages/*.deb" >/dev/null; then
    tar -C "$binaries/packages" -cf - . | on "$address" "packages=yes; $(<"$here/haproxy.sh")" & jobs+=($!)
  else
    on "$address" "packages=no; $(<"$here/haproxy.sh")" </dev/null & jobs+=($!)
  fi
  on "$address" sh <"$here/facts.sh" >"$run/facts.$address.new"
  mv "$run/facts.$address.new" "$run/facts.$address"
  await "$run/pki.done"
  render "$address" "$role"
  tar -C "$run/rendered/$address" --owner=0 --group=0 -cf - -T "$run/files.$address" | on "$address" "role=$role; $(<"$here/start.sh")"
  [[ $role == worker ]] || milestone 'control plane started'
  wait "${jobs[@]}"
}

render() {
  local address=$1 role=$2 root=$run/rendered/$1
  local name taints='[]' units=(containerd kubelet kube-proxy flanneld api-endpoint forwarding)
  name=$(sed -n 's/^name=//p' "$run/facts.$address")
  cp -r "$here/files/all" "$root"
  if [[ $role == control-plane ]]; then
    cp -r "$here/files/control-plane/." "$root"
    taints='[{ key: node-role.kubernetes.io/control-plane, effect: NoSchedule }]'
    units+=(kube-apiserver kube-controller-manager kube-scheduler)
  fi
  fill "$root" "$address" "s|@TAINTS@|$taints|; s|@TOKEN@|$token|; s|@ENCRYPTION_KEY@|$encryption_key|"

  local wants=$root/etc/systemd/system/multi-user.target.wants to=$root/etc/kubernetes/pki unit
  mkdir -p "$wants" "$to" "$root/var/lib/kubelet/pki"
  for unit in "${units[@]}"; do ln -s "/etc/systemd/system/$unit.service" "$wants/"; done
  node_pki "$name" "$address"
  cp "$pki/ca.crt" "$to/"
  cat "$pki/$name-api-endpoint.crt" "$pki/$name-api-endpoint.key" >"$root/etc/kubernetes/api-endpoint/client.pem"
  cat "$pki/$name-kubelet-client.crt" "$pki/$name-kubelet-client.key" >"$root/var/lib/kubelet/pki/kubelet-client-first.pem"
  ln -s kubelet-client-first.pem "$root/var/lib/kubelet/pki/kubelet-client-current.pem"
  cp "$pki/$name-kubelet.crt" "$root/var/lib/kubelet/pki/kubelet.crt"
  cp "$pki/$name-kubelet.key" "$root/var/lib/kubelet/pki/kubelet.key"
  kubeconfig "$root/etc/kubernetes/proxy.conf" https://127.0.0.1:6444 "$name-proxy"
  kubeconfig "$root/etc/kubernetes/flannel.conf" https://127.0.0.1:6444 "$name-flannel"
  kubeconfig "$root/etc/kubernetes/kubelet.conf" https://127.0.0.1:6444 "$name-kubelet-client"
  sed -i -e 's|client-certificate-data: .*|client-certificate: /var/lib/kubelet/pki/kubelet-client-current.pem|' \
    -e 's|client-key-data: .*|client-key: /var/lib/kubelet/pki/kubelet-client-current.pem|' "$root/etc/kubernetes/kubelet.conf"

  if [[ $role == control-plane ]]; then
    ln -s /usr/lib/systemd/system/etcd.service "$wants/"
    control_plane_pki "$name" "$address"
    mkdir -p "$root/etc/etcd/pki"
    cp "$pki/etcd-ca.crt" "$root/etc/etcd/pki/ca.crt"
    local pair
    for pair in server peer; do
      cp "$pki/etcd-$pair.crt" "$root/etc/etcd/pki/$pair.crt"
      cp "$pki/etcd-$pair.key" "$root/etc/etcd/pki/$pair.key"
    done
    cp "$pki"/{client-ca.crt,etcd-ca.crt,front-proxy-ca.crt,kubelet-client-ca.crt,kubelet-client-ca.key,sa.pub,sa.key} "$to/"
    cp "$pki"/{apiserver,apiserver-etcd-client,apiserver-kubelet-client,front-proxy-client}.{crt,key} "$to/"
    kubeconfig "$root/etc/kubernetes/admin.conf" https://127.0.0.1:6444 admin
    kubeconfig "$root/etc/kubernetes/super-admin.conf" https://127.0.0.1:6444 super-admin
    kubeconfig "$root/etc/kubernetes/controller-manager.conf" https://127.0.0.1:6443 controller-manager
    kubeconfig "$root/etc/kubernetes/scheduler.conf" https://127.0.0.1:6443 scheduler
  fi
  (cd "$root" && find . ! -type d) >"$run/files.$address"
}

token=$(openssl rand -hex 8)
encryption_key=$(openssl rand -base64 32)
api_socket=$run/api
jobs=()
# A host that fails ends it all.
host() (
  trap '[[ $? == 0 ]] || kill $$' EXIT
  bring_up "$@"
)
if [[ $join ]]; then
  : >"$run/first.done"
  connect "$control_plane" "$api_socket:127.0.0.1:6443"
else
  host "$control_plane" control-plane "$api_socket:127.0.0.1:6443" & jobs+=($!)
fi
for address in "${addresses[@]:1}"; do host "$address" worker & jobs+=($!); done
if [[ ! $join ]]; then
  wait "$pki_job"
  : >"$run/pki.done"
fi

# api ARGS...: curl at the API server through the first connection, as super-admin.
api() {
  curl -sS --unix-socket "$api_socket" --cacert "$pki/ca.crt" --cert "$pki/super-admin.crt" --key "$pki/super-admin.key" "$@"
}

# label NODE: its role, which a kubelet may not give to itself.
label() {
  local role=worker
  [[ ${address_of[$1]} != "$control_plane" ]] || role=control-plane
  api -f -o /dev/null -X PATCH -H 'Content-Type: application/merge-patch+json' "https://127.0.0.1:6443/api/v1/nodes/$1" \
    -d "{\"metadata\":{\"labels\":{\"node-role.kubernetes.io/$role\":\"\"}}}"
}

# compose DIRECTORY, put DIRECTORY: server-side apply of the manifests in it, over one connection. JSON, because the audit log cannot
# take a body in YAML.
compose() {
  local file path first=''
  while read -r file path; do
    sed "s|@DNS_ADDRESS@|$dns_address|g" "$here/manifests/$1/$file" >"$run/$file"
    printf '%s\n' ${first:+next} "unix-socket = \"$api_socket\"" "cacert = \"$pki/ca.crt\"" "cert = \"$pki/super-admin.crt\"" "key = \"$pki/super-admin.key\"" \
      "url = \"https://127.0.0.1:6443$path?fieldManager=slipway&force=true\"" 'request = PATCH' 'fail-with-body' \
      'header = "Content-Type: application/apply-patch+yaml"' "data-binary = \"@$run/$file\"" "output = \"$run/$file.answer\""
    first=no
  done <"$here/manifests/$1/addresses" >"$run/put.$1"
}
put() { until curl -sS --fail-early -K "$run/put.$1" 2>>"$run/put.log"; do sleep 0.1; done; }
compose 1-access
compose 2-dns

until api -f -o /dev/null --max-time 2 https://127.0.0.1:6443/readyz 2>/dev/null; do sleep 0.05; done
milestone 'API ready'
declare -A address_of
for address in "${new[@]}"; do
  await "$run/facts.$address"
  address_of[$(sed -n 's/^name=//p' "$run/facts.$address")]=$address
done

if [[ ! $join ]]; then put 1-access & jobs+=($!); fi

# Only now, because whoever asks earlier is refused, and waits: leader election 2-4 s, a kubelet's registration up to 7 s.
for address in "${new[@]}"; do
  units=kubelet
  [[ $address != "$control_plane" ]] || units+=' kube-controller-manager kube-scheduler'
  on "$address" "until [ -e /run/oracle/waiting-for-api ]; do sleep 0.02; done; systemctl start --no-block $units" </dev/null & jobs+=($!)
done

# The node watch: one line per event.
mkfifo "$run/events"
api -N 'https://127.0.0.1:6443/api/v1/nodes?watch=1' >"$run/events" 2>>"$run/watch.log" & watcher=$!
declare -A seen=() ready=()
while ((${#ready[@]} < ${#new[@]})) && read -r event; do
  [[ $event =~ \"metadata\":\{\"name\":\"([^\"]+)\" ]] || continue
  node=${BASH_REMATCH[1]}
  [[ ${address_of[$node]-} ]] || continue
  if [[ -z ${seen[$node]-} ]]; then
    seen[$node]=1
    milestone "  $node registered"
    label "$node" & jobs+=($!)
    # These two look for their node once and then wait a second (kube-proxy) or three (flanneld).
    on "${address_of[$node]}" 'systemctl start --no-block flanneld kube-proxy' </dev/null & jobs+=($!)
  fi
  if [[ -z ${ready[$node]-} && $event == *'"type":"Ready","status":"True"'* ]]; then ready[$node]=1; milestone "  $node Ready"; fi
done <"$run/events"
kill "$watcher"; watcher=''
milestone 'all nodes Ready'
if [[ $join ]]; then
  wait "${jobs[@]}"
  exit
fi

# The control plane's import was left for now: it flushes to the disk that etcd waits for, and pods start on workers.
on "$control_plane" 'ctr -n k8s.io images import --local /var/lib/oracle/images.tar >/dev/null 2>&1' </dev/null & jobs+=($!)
((${#addresses[@]} > 1)) || wait "${jobs[-1]}"
put 2-dns & jobs+=($!)
rm "$run/events"; mkfifo "$run/events"
api -N 'https://127.0.0.1:6443/apis/apps/v1/namespaces/kube-system/deployments?watch=1&fieldSelector=metadata.name=coredns' >"$run/events" 2>>"$run/watch.log" & watcher=$!
while read -r event; do
  [[ $event != *'"readyReplicas":2'* ]] || break
done <"$run/events"
kill "$watcher"; watcher=''
milestone 'CoreDNS Ready'
wait "${jobs[@]}"
milestone 'everything delivered'
kubeconfig "$state/admin.conf" "https://$control_plane:6443" admin
echo "kubeconfig: $state/admin.conf"
