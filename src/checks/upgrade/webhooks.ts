import { KUBECTL } from '../../components/topology.ts';
import { finding, type UpgradeCheck } from './rehearsal.ts';

/** `webhook SERVICE CONFIGURATION RESOURCES` of those that must answer, where nobody serves behind their Service. */
const PROBE = `s_get() { ${KUBECTL} --request-timeout=10s get "$@" </dev/null; }
s_get validatingwebhookconfigurations,mutatingwebhookconfigurations -o go-template='{{range .items}}{{$name := .metadata.name}}{{range .webhooks}}{{if eq .failurePolicy "Fail"}}{{$rules := .rules}}{{with .clientConfig.service}}{{.namespace}} {{.name}} {{$name}} {{range $rules}}{{range .resources}}{{.}},{{end}}{{end}}{{"\\n"}}{{end}}{{end}}{{end}}{{end}}' |
while read -r s_namespace s_service s_name s_resources; do
  s_ready=$(s_get endpointslices -n "$s_namespace" -l "kubernetes.io/service-name=$s_service" -o go-template='{{range .items}}{{range .endpoints}}{{if .conditions.ready}}ready {{end}}{{end}}{{end}}') || continue
  [ -n "$s_ready" ] || echo "webhook $s_namespace/$s_service $s_name $s_resources"
done`;

/** Without an answer of theirs nothing is made that they have a say in: no pod comes up elsewhere, when it is about pods. */
export const webhooks: UpgradeCheck = {
  id: 'webhooks',
  title: 'Required admission webhooks are available',
  probe: PROBE,
  run: ({ drained, told }) =>
    told.flatMap((line) => {
      const [, service, name, resources = ''] = /^webhook (\S+) (\S+)(?: (\S+))?$/.exec(line) ?? [];
      if (service === undefined) return [];
      const aboutPods = resources.split(',').some((resource) => ['pods', '*', '*/*'].includes(resource));
      return [
        finding(
          aboutPods && drained.length > 0 ? 'error' : 'warning',
          `the webhook ${name!} must answer (failurePolicy: Fail), and its Service ${service} has no endpoint that is ready`,
          'restore its backend, or delete its configuration',
        ),
      ];
    }),
};
