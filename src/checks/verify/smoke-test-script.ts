import { HTTP_GET } from '../../base/http-get.ts';
import { quote, sh, type Shell } from '../../base/quote.ts';
import { scriptOf } from '../../base/scripts.ts';
import { crictlAt } from '../../components/crictl.ts';
import { DNS_LOOKUP } from './dns-lookup.ts';

export interface CallerOptions {
  namespace: string;
  /** The pod on this host. */
  own: { name: string; address: string };
  port: number;
  /** Pods to call: name to address. */
  pods: Readonly<Record<string, string>>;
  /** Addresses of the Services; `name` is the DNS name of `echo`. */
  services: { echo: string; self: string; name: string | undefined };
  /** The hostPort of the pod on another node. */
  hostPort?: { pod: string; address: string; port: number } | undefined;
  /** The port of the node-local Service that a NetworkPolicy closes. */
  deniedPort?: number | undefined;
  /** A name server outside of the cluster. */
  outside?: string | undefined;
  /** The path of the node's CRI socket. */
  socket: string;
  /** Seconds to wait for pods to listen and for Services to propagate to all nodes. */
  patience: number;
}

/**
 * Runs on every node. Calls all pods and Services in parallel from the network namespace of the node's test pod, and the Services from the
 * host. The call that a policy denies comes last, when the port is known to be open. Prints `KIND WHAT ANSWER` for each call.
 */
export function callerScript(options: CallerOptions): string {
  const { namespace, own, port, pods, services, hostPort, deniedPort, outside, socket, patience } = options;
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
    `printf %s ${quote(inParallel(calls, patience))} | nsenter --net="/proc/$s_pid/ns/net" sh -s "/proc/$s_pid/root/etc/resolv.conf"`;
  const fromHost = [
    ...toDeniedPort('exempt -', 'HTTP 200*'),
    call('host -', own.address, { port }),
    call('host-service -', services.echo),
    ...(hostPort ? [call(`host-port ${hostPort.pod}`, hostPort.address, { port: hostPort.port })] : []),
  ];
  // The calls are piped in: with hundreds of pods they are too long for an argument.
  return `command -v bash >/dev/null || { echo 'nothing - bash is not installed'; exit 0; }
s_crictl() { ${crictlAt(socket)} --timeout=30s "$@"; }
${scriptOf('checks/pod-process', { NAMESPACE: namespace, POD: own.name })}${inPod(fromPod)} &
${inParallel(fromHost, patience)}${deniedPort === undefined ? '' : inPod(toDeniedPort('denied -', '*refused*'))}`;
}

/** Runs commands of the form `s_until WORDS PATTERN COMMAND...` in parallel. */
function inParallel(calls: readonly Shell[], patience: number): Shell {
  const all = calls.map((text, i) => `${text} &${(i + 1) % AT_ONCE === 0 ? ' wait' : ''}\n`);
  return `${HTTP_GET}${DNS_LOOKUP}${scriptOf('checks/calls', { PATIENCE: patience, CALL_PATIENCE, DNS_PATIENCE })}${all.join('')}wait\n`;
}

/** Shell patterns for responses that need no retry. A test pod that has just started may respond before it has the metric that names it. */
const ANSWERS = { who: 'HTTP 200 *zone=*', large: 'HTTP 200 *' };

const AT_ONCE = 32;
/** Seconds, enough for more than three calls: on a busy host the first ones may be lost. */
const CALL_PATIENCE = 12;
/**
 * Seconds for which cluster DNS may not know a new name after an API outage. It backs off for up to a minute before it watches again,
 * learns that its resource version is too old, and backs off once more before it lists (client-go, tools/cache/reflector.go).
 */
export const DNS_PATIENCE = 125;
