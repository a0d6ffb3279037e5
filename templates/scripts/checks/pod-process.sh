# Sets `s_pid` to the process of the running container of the pod POD in NAMESPACE, or reports that there is none and exits. `s_crictl` is defined ahead
# of this script. The process ID is `info.pid` in the container's verbose status; deeper keys with that name are namespace modes.

s_container=$(s_crictl ps --quiet --latest --state=running --label "io.kubernetes.pod.namespace=$NAMESPACE" --label "io.kubernetes.pod.name=$POD")
s_pid=$(s_crictl inspect "$s_container" 2>/dev/null | sed -n 's/^    "pid": \([1-9][0-9]*\).*/\1/p')
[ -n "$s_pid" ] || { echo 'nothing - the container runtime does not know the pod'; exit 0; }
