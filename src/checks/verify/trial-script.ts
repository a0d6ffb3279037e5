import { HTTP_GET } from '../../base/http-get.ts';
import { quote, sh, type Shell } from '../../base/quote.ts';
import { scriptOf } from '../../base/scripts.ts';
import { RUN } from '../../engine/state.ts';
import { tasksIn } from '../../components/containerd.ts';
import { KUBECTL, KUBECTL_BURST, VERIFY_NAMESPACE_PREFIX } from '../../components/topology.ts';
import { DNS_LOOKUP } from './dns-lookup.ts';
import { CONTAINER_STATE } from './verify.ts';

export const OBSERVER_LABEL = 'slipway.dev/verify';

/** Seconds for making the trial's objects, and for each of the three steps that remove them. */
const CREATION = 45;
const DELETION = 20;
/** Seconds that the observer's script may need to end when it was told to. */
export const REMOVAL = 3 * DELETION + 10;

/** The trial's other namespace: it asks for nothing of Pod Security, and gets what the cluster enforces everywhere. */
export function unlabelledNamespace(namespace: string): string {
  return `${namespace}-unlabelled`;
}

export interface ObserverOptions {
  namespace: string;
  /** The control plane that the script runs on. */
  observer: string;
  manifest: string;
  /** Pods that are waited for, one on every node that can run pods. */
  pods: readonly string[];
  /** Further work once the pods were given their time, by name: side by side, each a section of the output. `$s_pods` are those that run; `s_comes` waits for another. */
  work: Readonly<Record<string, string>>;
  /** Seconds. */
  patience: number;
  /** Seconds more for pods that are still being created then, with no warning from their kubelets. */
  grace: number;
  /** Seconds that the controllers may need to see the pods: one of them must lead. */
  takeover: number;
}

/**
 * Makes the trial's objects, waits for its pods, and does the work; then waits for its input to end, and removes everything: see
 * templates/scripts/checks/observer.sh.
 */
export function observerScript({ namespace, observer, manifest, pods, work, patience, grace, takeover }: ObserverOptions): Shell {
  const arms = Object.entries(work).map(([name, text]) => `${quote(name)})\n${text}\n;;\n`);
  const script = scriptOf('checks/observer', {
    ...{ KUBECTL, RUN, MANIFEST: manifest, NAMESPACE: namespace, UNLABELLED: unlabelledNamespace(namespace) },
    ...{ LABEL: OBSERVER_LABEL, OWNER: observerLabel(observer), STATE: CONTAINER_STATE, WORK: Object.keys(work) },
    ...{ BURST: KUBECTL_BURST, PATIENCE: patience, GRACE: grace, TAKEOVER: takeover, CREATION, DELETION, PREFIX: VERIFY_NAMESPACE_PREFIX },
  });
  return `${sh`set -- ${pods}`}
s_work() { case $1 in\n${arms.join('')}esac; }\n${script}`;
}

/** At most 63 characters, with a letter or digit at the end (Kubernetes' rule for label values). */
export function observerLabel(name: string): string {
  return name.slice(0, 63).replace(/(?<![^A-Za-z0-9])[^A-Za-z0-9]+$/, '');
}

export interface CallerOptions {
  namespace: string;
  /** The pod on this host. */
  own: { name: string; address: string };
  port: number;
  /** Pods to call: name to address. */
  pods: Readonly<Record<string, string>>;
  /** Addresses of the Services; `name` is what the DNS calls the first. */
  services: { echo: string; self: string; name: string | undefined };
  /** A port of another node that leads to its pod. */
  hostPort?: { pod: string; address: string; port: number } | undefined;
  /** The port of the node-local Service that a NetworkPolicy closes. */
  deniedPort?: number | undefined;
  /** A name server outside of the cluster. */
  outside?: string | undefined;
  /** Where containerd keeps what it keeps until the next boot. */
  runtime: string;
  /** Seconds that pods may need to listen, and Services to be known everywhere. */
  patience: number;
}

/**
 * Runs on every node: calls all pods and Services, side by side, from the network of the node's own pod, and the Services from the host itself.
 * The call that a policy denies comes last, when the port is known to be open. Prints one line for each: `KIND WHAT ANSWER`.
 */
export function callerScript(options: CallerOptions): string {
  const { namespace, own, port, pods, services, hostPort, deniedPort, outside, runtime, patience } = options;
  const call = (words: string, address: string, more: Partial<{ port: number; path: 'who' | 'large' }> = {}): string => {
    const { port: to = 80, path = 'who' } = more;
    return `${sh`s_until ${words} ${ANSWERS[path]} s_call ${address} ${to}`} "$s_${path}"`;
  };
  const toPods = Object.entries(pods).flatMap(([name, address]) => [
    call(`pod ${name}`, address, { port }),
    call(`large ${name}`, address, { port, path: 'large' }),
  ]);
  const fromPod = [
    ...toPods,
    ...(services.name === undefined
      ? []
      : [sh`s_until 'dns -' ${ANSWERS.who} s_by_name ${services.name}`, sh`s_until 'search -' '*' s_search`]),
    call('service -', services.echo),
    call('self -', services.self),
    ...(outside === undefined ? [] : [sh`s_until ${`outside ${outside}`} 'reached *' s_reach ${outside}`]),
  ];
  const toDeniedPort = (words: string, answer: string): Shell[] =>
    deniedPort === undefined ? [] : [sh`s_until ${words} ${answer} s_call ${services.self} ${deniedPort} /health`];
  const inPod = (calls: readonly Shell[]): Shell =>
    `printf %s ${quote(sideBySide(calls, patience))} | nsenter --net="/proc/$s_pid/ns/net" sh -s "/proc/$s_pid/root/etc/resolv.conf"`;
  const fromHost = [
    ...toDeniedPort('exempt -', 'HTTP 200*'),
    call('host -', own.address, { port }),
    call('host-service -', services.echo),
    ...(hostPort ? [call(`host-port ${hostPort.pod}`, hostPort.address, { port: hostPort.port })] : []),
  ];
  const sandbox = `"io.kubernetes.cri.sandbox-name":"${own.name}","io.kubernetes.cri.sandbox-namespace":"${namespace}"`;
  // Calls to some hundred pods are too long for an argument.
  return `command -v bash >/dev/null || { echo 'nothing - bash is not installed'; exit 0; }
s_pod=$(grep -lF ${quote(sandbox)} ${quote(tasksIn(runtime))}/*/config.json | head -n 1)
s_pid=$(cat "\${s_pod%/*}/init.pid") || { echo 'nothing - containerd does not know the pod'; exit 0; }
${inPod(fromPod)} &
${sideBySide(fromHost, patience)}${deniedPort === undefined ? '' : inPod(toDeniedPort('denied -', '*refused*'))}`;
}

/** Takes commands, each `s_until WORDS PATTERN COMMAND...`. */
function sideBySide(calls: readonly Shell[], patience: number): Shell {
  const all = calls.map((text, i) => `${text} &${(i + 1) % AT_ONCE === 0 ? ' wait' : ''}\n`);
  return `${HTTP_GET}${DNS_LOOKUP}${scriptOf('checks/calls', { PATIENCE: patience, CALL_PATIENCE, DNS_PATIENCE })}${all.join('')}wait\n`;
}

/** Patterns of the shell for what is not asked again. A CoreDNS that has just started may answer before it has the metric that names it. */
const ANSWERS = { who: 'HTTP 200 *zone=*', large: 'HTTP 200 *' };

const AT_ONCE = 32;
/** Seconds, more than three calls may take: on a busy host the first ones may be lost. */
const CALL_PATIENCE = 12;
/**
 * Seconds for which CoreDNS may not know a new name when the API was away: it pauses for up to a minute before it watches again, is told that it has missed
 * too much, and pauses once more before it lists (client-go, tools/cache/reflector.go).
 */
export const DNS_PATIENCE = 125;
