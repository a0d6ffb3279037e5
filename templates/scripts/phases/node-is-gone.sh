# Waits until NODE, which was deleted, is gone: that is when the controllers of its finalizers have let it go, and they may be gone themselves.

$KUBECTL wait --for=delete "node/$NODE" --timeout=120s || {
  s_held=$($KUBECTL get node "$NODE" --ignore-not-found -o 'jsonpath={.metadata.finalizers[*]}')
  echo "the node $NODE is held by its finalizers: $s_held"
  echo "if their controllers no longer exist: kubectl patch node $NODE -p '{\"metadata\":{\"finalizers\":null}}'"
  exit 1
}
