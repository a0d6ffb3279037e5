# Removes the network namespaces and shim sockets of pods that were killed.

rm -f /run/netns/cni-*
# The shims of every containerd instance keep their sockets here. Those of killed shims have no listener.
for s_s in /run/containerd/s/*; do grep -qsF "$s_s" /proc/net/unix || rm -f "$s_s"; done
rmdir /run/netns 2>/dev/null || :
