# Prints the status of the runtime's NetworkReady condition, `true` or `false`, as soon as it is true or after PATIENCE seconds. Prints nothing if the
# runtime does not respond. `s_crictl` is defined ahead of this script.

s_status() { s_crictl --timeout=5s info 2>/dev/null | tr -d ' \n' | grep -o '{[^{}]*"type":"NetworkReady"[^{}]*}' | sed -nE 's/.*"status":(true|false).*/\1/p'; }
s_end=$(($(date +%s) + $PATIENCE))
while s_ready=$(s_status); [ "$s_ready" != true ] && [ "$(date +%s)" -lt "$s_end" ]; do sleep 0.5; done
echo "$s_ready"
