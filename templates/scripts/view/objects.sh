# Prints what of ours is in the cluster: see OBJECTS_PROBE.
#
# KUBECTL is kubectl with its flags, KINDS what to ask it for; OURS and THEIRS are its templates for our objects and for those of the user's manifests.
# UNREADABLE is what to say of objects that the API server cannot decrypt.

[ -f /etc/kubernetes/super-admin.conf ] || exit 0
s_kubectl() { s_seconds=$1; shift; timeout "$s_seconds" $KUBECTL --request-timeout=5s "$@"; }
s_ours() { s_kubectl "$1" get "$KINDS" -A -l app.kubernetes.io/managed-by=slipway -o go-template="$OURS"; }
s_from=$(date +%s)
s_found=$(s_ours 8) || if [ $(($(date +%s) - s_from)) -lt 5 ]; then
  case $(s_kubectl 8 -n kube-system get configmap kube-root-ca.crt -o name 2>&1) in *InternalError*) echo "$UNREADABLE" ;; esac
elif s_kubectl 3 get --raw /readyz >/dev/null; then
  # It is only slow, and what it does not tell looks as if somebody had deleted it.
  s_found=$(s_ours 20)
fi
printf '%s\n' "$s_found" | sed -e '/^recorded /d' -e '/^applied /s/"//g' -e '/^manifests /s/"//g'
# Only metrics-server has a Secret, so nobody else pays for the question. By name alone: where a template fails, kubectl prints all that it was given.
case $s_found in */kube-system/metrics-server*)
  s_kubectl 20 -n kube-system get secrets -l app.kubernetes.io/managed-by=slipway -o name | sed 's#^secret/#Secret/kube-system/#' ;;
esac
s_recorded=$(printf '%s\n' "$s_found" | sed -n 's/^recorded "\(.*\)"$/\1/p' | sed -e 's/\\n/\n/g' -e 's/\\"/"/g' | grep '^{') || exit 0
printf '%s\n' "$s_recorded"
printf '%s\n' "$s_recorded" | s_kubectl 30 get -f - --ignore-not-found -o go-template="$THEIRS" | sed 's#^\(.* \)default/\([^/]*\)$#\1/\2#'
