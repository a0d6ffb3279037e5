# Three functions. `s_get` asks the API as `kubectl get` does, `s_each_budget` for the lines below. `s_held` prints a line for each pod that a disruption budget lets go nowhere at the moment: its node,
# its name, the budget's, and how many healthy pods that wants, how many there are, and how many it counts. Its arguments choose among the pods.
#
# KUBECTL is kubectl with its flags.

# A line for each budget: its namespace and name, pods that it allows to go, that are healthy, should be and are counted; its selector.
s_of_budgets='{{range .items}}{{.metadata.namespace}} {{.metadata.name}} {{.status.disruptionsAllowed}} {{.status.currentHealthy}} {{.status.desiredHealthy}} {{.status.expectedPods}} {{range $k, $v := .spec.selector.matchLabels}}{{$k}}={{$v}},{{end}}{{range .spec.selector.matchExpressions}}{{if eq .operator "In"}}{{.key}} in {{template "of" .values}},{{else if eq .operator "NotIn"}}{{.key}} notin {{template "of" .values}},{{else if eq .operator "Exists"}}{{.key}},{{else}}!{{.key}},{{end}}{{end}}{{"\n"}}{{end}}{{define "of"}}({{range $i, $v := .}}{{if $i}},{{end}}{{$v}}{{end}}){{end}}'
# Nobody evicts the pods of a DaemonSet, nor what has ended.
s_of_held='{{range .items}}{{$stays := or (eq .status.phase "Succeeded") (eq .status.phase "Failed")}}{{range .metadata.ownerReferences}}{{if eq .kind "DaemonSet"}}{{$stays = true}}{{end}}{{end}}{{if not $stays}}{{with .spec.nodeName}}{{.}}{{else}}-{{end}} {{.metadata.namespace}}/{{.metadata.name}}{{"\n"}}{{end}}{{end}}'
s_get() { $KUBECTL --request-timeout=10s get "$@" </dev/null; }
s_each_budget() { s_get poddisruptionbudgets -A -o go-template="$s_of_budgets"; }
s_held() {
  s_each_budget |
  while read -r s_namespace s_name s_allowed s_healthy s_wanted s_expected s_selector; do
    [ "$s_allowed" = 0 ] && [ "$s_expected" != 0 ] || continue
    s_get pods -n "$s_namespace" -l "${s_selector%,}" "$@" -o go-template="$s_of_held" |
    while read -r s_node s_pod; do echo "$s_node $s_pod $s_name $s_wanted $s_healthy $s_expected"; done
  done
}
