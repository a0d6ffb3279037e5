# Waits for a component's leader election lease to be renewed, then prints `@lease SECONDS LEASE`. `lost` precedes the lease if it was
# released or is held by a process of this host that has exited: after a power loss, the lease still names the old process and may look
# fresh.
#
# Runs after the component's health probe (`s_said`), does not wait if that failed, and requires `s_started`. COMPONENT is the unit. A
# leader renews the lease within FRESH seconds, and taking over from a lost leader needs TAKEOVER seconds. PATIENCE is how long to wait for
# an unreadable lease.

s_since=$(s_started "$COMPONENT")
s_age() {
  s_lease=$($KUBECTL get --raw "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/$COMPONENT" --request-timeout=5s 2>&1)
  s_time=$(printf '%s' "$s_lease" | sed -n 's/.*"renewTime":"\([^"]*\)".*/\1/p')
  [ -n "$s_time" ] || return 1
  s_renewed=$(date -d "$s_time" +%s); s_age=$(($(date +%s) - s_renewed)) s_lost=
  case $s_lease in
    *'"holderIdentity":"'"$(hostname)"_*) [ "$s_renewed" -ge "$s_since" ] || s_lost=lost ;;
    # A released lease also looks fresh. The next leader acquires it shortly.
    *'"holderIdentity":""'*) s_lost=lost ;;
  esac
}
case $s_said in 'HTTP 200'*) s_wait=$TAKEOVER ;; *) s_wait=0 ;; esac
s_from=$(date +%s)
until s_age && [ "$s_age" -le "$FRESH" ] && [ -z "$s_lost" ]; do
  # Waiting longer does not help if the lease cannot be read.
  [ -n "$s_time" ] || [ "$s_wait" -le "$PATIENCE" ] || s_wait=$PATIENCE
  [ $(($(date +%s) - s_from)) -lt "$s_wait" ] || break
  sleep 0.5
done
printf '@lease %s%s %s\n' "${s_age:--}" "${s_lost:+ lost}" "$s_lease"
