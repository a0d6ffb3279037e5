# Defines `s_shims`, which prints the process IDs of the shims that the containerd at SOCKET runs for pods.

s_shims() {
  # Includes the shims of other runtimes (gVisor, Kata). Excludes Docker's, which use another containerd namespace, and those of a cluster
  # inside a container, which are in another PID namespace.
  find /proc -maxdepth 2 -name exe -lname '*/containerd-shim-*' -printf '%h\n' 2>/dev/null | while read -r s_p; do
    [ "$s_p/ns/pid" -ef /proc/self/ns/pid ] || continue
    if grep -qszxF "$SOCKET" "$s_p/cmdline" && grep -qszxF k8s.io "$s_p/cmdline"; then echo "${s_p#/proc/}"; fi
  done
}
