# What would be lost of the pods on the nodes that are its arguments. KUBECTL is kubectl with its flags.
#
#   alone NODE POD         it has no controller
#   empty NODE POD         it has an emptyDir on the disk
#   claim NODE POD CLAIM   it has a claim
#   local CLAIM            the volume of a claim is on a node
#
# Node by node: kubectl holds all that it lists, 100 KB for each pod, beside the etcd of this host.

s_get() { $KUBECTL --request-timeout=10s get "$@" </dev/null; }
s_of_volumes='{{range .items}}{{if or .spec.local .spec.hostPath}}{{with .spec.claimRef}}{{printf "local %s/%s\n" .namespace .name}}{{end}}{{end}}{{end}}'
# Pods of a DaemonSet stay. What the cluster itself runs in kube-system keeps nothing that anybody would miss.
s_of_pods='{{range .items}}
  {{- $of := .metadata}}{{$pod := printf "%s %s/%s" .spec.nodeName $of.namespace $of.name}}
  {{- $owner := ""}}{{range $of.ownerReferences}}{{if .controller}}{{$owner = .kind}}{{end}}{{end}}
  {{- if not (or $owner $of.deletionTimestamp)}}{{println "alone" $pod}}{{end}}
  {{- if and (ne $owner "DaemonSet") (ne $of.namespace "kube-system")}}{{range .spec.volumes}}
    {{- range $kind, $volume := .}}{{if and (eq $kind "emptyDir") (not $volume.medium)}}{{println "empty" $pod}}{{end}}{{end}}
    {{- with .persistentVolumeClaim}}{{printf "claim %s %s/%s\n" $pod $of.namespace .claimName}}{{end}}
  {{- end}}{{end}}
{{- end}}'
s_get persistentvolumes -o go-template="$s_of_volumes"
for s_node; do
  s_get pods -A --field-selector="spec.nodeName=$s_node,status.phase!=Succeeded,status.phase!=Failed" -o go-template="$s_of_pods" || break
done
