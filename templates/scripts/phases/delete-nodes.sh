# Deletes those of NODES that the cluster has, and their pods, so that Services stop leading there. KUBECTL is the command with its options.

s_nodes=$($KUBECTL get nodes -o name) || exit
for s_node in $NODES; do
  printf '%s\n' "$s_nodes" | grep -qxF "node/$s_node" || continue
  $KUBECTL delete node "$s_node" --ignore-not-found --wait=false || exit
  $KUBECTL delete pods -A --field-selector="spec.nodeName=$s_node" --force --grace-period=0 --wait=false 2>&1 || exit
done
