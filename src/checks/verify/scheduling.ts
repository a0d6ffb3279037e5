import { quote } from '../../base/quote.ts';
import { KUBECTL } from '../../components/topology.ts';
import { EXEMPT, whyNoPause } from './trial.ts';
import { CONTAINER_STATE, failing, MESSAGE, notTried, unquoted, verdict, type VerifyCheck } from './verify.ts';

/** One that may do nothing says that it is well. An API server makes the roles of Kubernetes anew when it starts. */
const whoDoesIt = (component: string): string =>
  `${component} is responsible: see its check and journalctl -u ${component}; if the log says "forbidden", restart one kube-apiserver to restore its roles`;

/** The whole way of a workload: Deployment, ReplicaSet, Pod (controller manager), node (scheduler), container (kubelet). */
export const scheduling: VerifyCheck = {
  id: 'scheduling',
  title: 'A Deployment can create and schedule a pod',
  trial: true,
  work: ({ namespace }, { patience }) => `s_comes scheduled ${patience} --for=condition=Available deployment/scheduled && echo available ||
  ${KUBECTL} -n ${quote(namespace)} get deployment/scheduled --request-timeout=10s -o go-template='{{range .status.conditions}}{{if eq .type "ReplicaFailure"}}denied${MESSAGE}{{"\\n"}}{{end}}{{end}}'
${KUBECTL} -n ${quote(namespace)} get pods -l app=scheduled --request-timeout=10s -o go-template='{{range .items}}pod {{with .spec.nodeName}}{{.}}{{else}}-{{end}} {{urlquery .status.phase}}{{range .status.conditions}}{{if and (eq .type "PodScheduled") (eq .status "False")}}${MESSAGE}{{end}}{{end}}{{range .status.containerStatuses}}${CONTAINER_STATE}{{end}}{{"\\n"}}{{end}}'`,
  run({ trial }) {
    if (trial.observer === undefined) return notTried(trial.problem ?? 'the smoke test did not run');
    const lines = (trial.work['scheduling'] ?? '').trim().split('\n').map(unquoted);
    const [, node, why = ''] = lines.map((line) => /^pod (\S+) (.*)$/.exec(line)).find((match) => match !== null) ?? [];
    if (lines.includes('available')) return verdict([], { message: `on ${node ?? 'a node'}` });
    const denied = lines.find((line) => line.startsWith('denied '))?.slice('denied '.length);
    // A controller manager that has lost its roles is denied too.
    if (node === undefined && denied !== undefined && !/cannot create resource/.test(denied))
      return verdict([failing([], 'the cluster admits no pod of a Deployment', { hint: EXEMPT, evidence: denied })], { message: '' });
    if (node === undefined)
      return verdict([failing([], 'the pods of a Deployment are not created', { hint: whoDoesIt('kube-controller-manager') })], {
        message: '',
      });
    if (node === '-') {
      const refused = /nodes are available/.test(why);
      return verdict(
        [
          failing([], refused ? `no node accepts a pod: ${why.replace(/^Pending */, '')}` : 'the pod of a Deployment is not scheduled', {
            hint: refused ? 'check the nodes: kubectl describe nodes' : whoDoesIt('kube-scheduler'),
          }),
        ],
        { message: '' },
      );
    }
    return verdict([failing(node, `the pod of a Deployment does not start: ${why}`, { hint: whyNoPause(why) })], { message: '' });
  },
};
