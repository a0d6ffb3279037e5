import { keptImage } from '../../artifacts/catalogue.ts';
import { scriptOf } from '../../base/scripts.ts';
import { KUBECTL } from '../../components/topology.ts';
import { isOff } from '../../config/flags.ts';
import { DENIED, EXEMPT, POD_START, whyNoPause } from './trial.ts';
import { unlabelledNamespace } from './trial-script.ts';
import {
  CONTAINER_STATE,
  failing,
  notTried,
  unquoted,
  verdict,
  warning,
  type VerifyFinding,
  type VerifyCheck,
  type VerifyContext,
} from './verify.ts';

/** What an API server says that takes no privileged container at all (kubernetes, pkg/apis/core/validation). */
const NEVER = /disallowed by cluster policy/;
const REFUSED = /violates PodSecurity/;

/** CSI drivers, network plugins and agents of nodes are privileged, and everybody else must not be: both halves, each in a namespace of its own. */
export const privileged: VerifyCheck = {
  id: 'privileged',
  title: 'Privileged pods start only in namespaces that allow them',
  trial: true,
  applies: ({ cluster }) => !isOff(argsOf(cluster)['allow-privileged']),
  work({ namespace, pods }, { patience, render }) {
    return scriptOf('checks/privileged', {
      KUBECTL,
      MANIFEST: render('verify/privileged.yaml.hbs', { image: keptImage('image-pause') }),
      NAMESPACE: namespace,
      UNLABELLED: unlabelledNamespace(namespace),
      NODES: pods.map(({ name, node }) => `${name} ${node}`).join('\n'),
      PATIENCE: Math.max(patience, POD_START),
      STATE: CONTAINER_STATE,
    });
  },
  run({ trial, cluster }) {
    if (trial.observer === undefined) return notTried(trial.problem ?? 'the smoke test did not run');
    const said = trial.work['privileged'] ?? '';
    const here = answerOf(said, 'here');
    if (here === undefined) return notTried(trial.problem ?? 'no pod runs');
    const [, node, ready, why] = /^pod (\S+) (\S+) ?(.*)/m.exec(said) ?? [];
    const started =
      ready === 'ready'
        ? []
        : [
            here.ok
              ? failing(node ?? [], `a privileged pod does not start: ${unquoted(why ?? '') || 'no status is available'}`, {
                  hint: whyNoPause(why ?? ''),
                })
              : notMade(here.text),
          ];
    const elsewhere = enforces(cluster) ? answerOf(said, 'elsewhere') : undefined;
    const findings = [...started, ...(elsewhere === undefined ? [] : notRefused(elsewhere))];
    return verdict(findings, {
      message: `started on ${node ?? 'a node'}${elsewhere === undefined ? '' : ', refused by a namespace without labels'}`,
    });
  },
};

function notMade(text: string): VerifyFinding {
  // That is what its administrator wants, and no fault.
  if (DENIED.test(text))
    return warning([], 'a policy of the cluster admits no privileged pod, so none was tested', { hint: EXEMPT, evidence: text });
  if (NEVER.test(text))
    return failing([], 'the API server rejects privileged pods in all namespaces', {
      hint: 'kube-apiserver needs --allow-privileged=true: slipway apply restores it',
      evidence: text,
    });
  return failing([], 'a privileged pod cannot be created in a namespace that allows it', {
    hint: REFUSED.test(text)
      ? 'PodSecurity ignores the label pod-security.kubernetes.io/enforce: check --admission-control-config-file of kube-apiserver'
      : 'check the API server’s response and the admission webhooks for pods',
    evidence: text,
  });
}

function notRefused({ ok, text }: Answer): VerifyFinding[] {
  // Where nothing privileged is taken at all, PodSecurity is not asked.
  if (REFUSED.test(text) || NEVER.test(text)) return [];
  if (ok)
    return [
      failing([], 'a namespace without labels accepts a privileged pod: Pod Security is not enforced', {
        hint: 'kube-apiserver needs --admission-control-config-file with the defaults of PodSecurity: slipway apply restores both',
      }),
    ];
  return [
    failing([], 'a namespace without labels refuses a privileged pod for a reason other than Pod Security', {
      hint: 'check the API server’s response and the admission webhooks for pods',
      evidence: text,
    }),
  ];
}

interface Answer {
  ok: boolean;
  text: string;
}

/** What `kubectl create` ended with and said. */
function answerOf(said: string, where: 'here' | 'elsewhere'): Answer | undefined {
  const [, code, text] = new RegExp(`^${where} (\\d+) ?(.*)`, 'm').exec(said) ?? [];
  return code === undefined ? undefined : { ok: code === '0', text: text! };
}

const argsOf = ({ components }: VerifyContext['cluster']): Readonly<Record<string, string>> => components['kube-apiserver']?.args ?? {};

/** Unless the cluster file has Pod Security its own way. */
function enforces(cluster: VerifyContext['cluster']): boolean {
  const { 'admission-control-config-file': file, 'disable-admission-plugins': without = '' } = argsOf(cluster);
  return file === undefined && !without.split(',').includes('PodSecurity');
}
