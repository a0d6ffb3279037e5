# Pulls IMAGE through the container runtime, unless it is already present. Requires `s_crictl`.

s_crictl --timeout=30s version >/dev/null || {
  echo 'the socket in runtime.socket does not respond to CRI calls: start the runtime, and enable its CRI service'
  exit 1
}
s_crictl --timeout=30s inspecti "$IMAGE" >/dev/null 2>&1 || s_crictl pull --pull-timeout=5m "$IMAGE" || {
  echo "the container runtime cannot pull $IMAGE: give it access to that registry or a mirror, or load the image with its own tools"
  exit 1
}
