import { keptImage } from '../../artifacts/catalogue.ts';
import { messageOf } from '../../base/errors.ts';
import { quote, type Shell } from '../../base/quote.ts';
import { containerdPlace } from '../../components/containerd.ts';
import { controlPlanes, isControlPlane, isNode, leasesInEtcd, nodeAddress, VERIFY_NAMESPACE_PREFIX } from '../../components/topology.ts';
import { contains, isIPv4 } from '../../config/addresses.ts';
import type { Host } from '../../config/cluster.ts';
import type { Session } from '../../remote/runner.ts';
import { nodesFrom, registeredNodes } from '../../view/nodes.ts';
import { freePort, hostPort } from './host-port.ts';
import { takeoverSeconds } from './leader.ts';
import { networkPolicy } from './network-policy.ts';
import { outside, targetOf } from './outside.ts';
import { someOf } from '../some-of.ts';
import { callerScript, DNS_PATIENCE, observerLabel, observerScript, REMOVAL, unlabelledNamespace } from './trial-script.ts';
import { unquoted, type Call, type Trial, type TrialPod, type VerifyCheck, type VerifyContext } from './verify.ts';

/** Why there is no trial, where the check of the hosts says more. */
export const UNANSWERED = 'no control plane answers';

/** What the API server says for a webhook, or for a ValidatingAdmissionPolicy, that does not admit an object. */
export const DENIED = /denied (the )?request/;

export const EXEMPT =
  'exempt namespaces with the label slipway.dev/verify from that policy: they exist for a few seconds, for the smoke test';

/** That plugin overwrites `imagePullPolicy: Never`, and no registry has the tags under which nodes keep our images. */
export const alwaysPulls = ({ cluster }: VerifyContext): boolean =>
  /\bAlwaysPullImages\b/.test(cluster.components['kube-apiserver']?.args['enable-admission-plugins'] ?? '');

export const PULLS = 'the admission plugin AlwaysPullImages lets no pod start from an image that only the nodes have';

export const FOREIGN_ADDRESS = 'a pod got an address outside';

export const NEVER_PULLED = /ErrImageNeverPull/;

/**
 * The kubelet says the same of an image that is gone and of one that it withholds. It names its record of a pull after the image's id, and has it in
 * memory too (kubernetes, pkg/kubelet/images/pullmanager).
 */
export function imageWithheld(name: string): string {
  const id: Shell = `crictl inspecti -o go-template --template '{{.status.id}}' ${quote(keptImage(name))}`;
  const forget = `rm /var/lib/kubelet/image_manager/pulled/sha256-$(printf %s $(${id}) | sha256sum | cut -c-64) && systemctl restart kubelet`;
  return `if the test image is gone from the node, slipway apply imports it again; if not, a pod has pulled the same image, and the kubelet withholds it until root runs there: ${forget}`;
}

/** The hint for a pod of the image pause that does not start. */
export const whyNoPause = (state: string): string =>
  NEVER_PULLED.test(state) ? imageWithheld('image-pause') : 'see the kubelet log: journalctl -u kubelet on the node';

const PORT = 8080;
/** The port of each pod, and of the node-local Service, that a NetworkPolicy closes. */
const DENIED_PORT = 8081;
/** Seconds that a pod may need to start when everything works. */
export const POD_START = 20;
/** Seconds that the kubelet gives the runtime for a sandbox before it complains (k8s.io/cri-client, RunPodSandbox). */
const SLOW_RUNTIME = 240;

/** Seconds for what a node is at work on without a complaint: a run must not fail because a host is slow. Who verifies by hand has `--wait`. */
export const graceOf = ({ statesAreCurrent }: VerifyContext): number => (statesAreCurrent ? 0 : SLOW_RUNTIME);

/** Seconds beyond all that is waited for on purpose, and one for each node, after which the trial is given up. */
const GIVE_UP = 120;

/** No image is pulled: every node keeps CoreDNS and pause. `suffix` makes the namespace's name unique. */
export async function tryOut(
  context: VerifyContext,
  { checks, suffix }: { checks: readonly VerifyCheck[]; suffix: string },
): Promise<Trial> {
  const namespace = `${VERIFY_NAMESPACE_PREFIX}${suffix}`;
  let last: Trial = {
    namespace,
    observer: undefined,
    problem: context.unread.some(({ host }) => isControlPlane(host)) ? UNANSWERED : 'there is no control plane',
    pods: {},
    services: undefined,
    calls: {},
    work: {},
  };
  if (alwaysPulls(context)) return { ...last, problem: PULLS };
  // An API server that hangs costs minutes.
  const silence = ({ name }: Host): number => (nodesFrom(context.states[name]) === undefined ? 1 : 0);
  const observers = controlPlanes(context.cluster).toSorted((a, b) => silence(a) - silence(b));
  for (const [i, observer] of observers.entries()) {
    // That of the attempt before is still being deleted.
    last = await tryFrom(context, { checks, namespace: i === 0 ? namespace : `${namespace}-${i}`, observer });
    if (last.observer !== undefined || context.stop.aborted) return last;
  }
  return last;
}

interface From {
  checks: readonly VerifyCheck[];
  namespace: string;
  observer: Host;
}

async function tryFrom(context: VerifyContext, { checks, namespace, observer }: From): Promise<Trial> {
  const nodes = context.cluster.hosts.filter(isNode);
  const pods: Record<string, TrialPod> = Object.fromEntries(nodes.map((host, i) => [host.name, { name: `echo-${i}` }]));
  const idle = nodes.filter((host) => !canRunPods(context, host));
  for (const host of idle) pods[host.name] = { name: pods[host.name]!.name, problem: 'its kubelet or container runtime does not run' };
  const opened = checks.includes(hostPort) ? freePort(context) : undefined;
  const deniedPort = checks.includes(networkPolicy) ? DENIED_PORT : undefined;
  const waitFor = nodes.filter((host) => !idle.includes(host)).map(({ name: node }) => ({ name: pods[node]!.name, node }));
  const takeover = Math.max(context.patience, takeoverSeconds(context.cluster, 'kube-controller-manager'));
  const patience = Math.max(context.patience, POD_START);
  const grace = graceOf(context);
  const script = observerScript({
    namespace,
    observer: observer.name,
    manifest: context.render('verify/trial.yaml.hbs', {
      namespace,
      unlabelled: unlabelledNamespace(namespace),
      observer: observerLabel(observer.name),
      port: PORT,
      hostPort: opened,
      deniedPort,
      images: { coredns: keptImage('image-coredns'), pause: keptImage('image-pause') },
      nodes: nodes.map(({ name }) => ({ name, pod: pods[name]!.name })),
    }),
    pods: waitFor.map(({ name }) => name),
    work: Object.fromEntries(
      checks.flatMap((check) => (check.work ? [[check.id, check.work({ namespace, observer, pods: waitFor }, context)]] : [])),
    ),
    patience,
    grace,
    takeover,
  });

  const sections = new Map<string, string[]>();
  let lines: string[] = [];
  let problem: string | undefined;
  const [go, finished, ended] = [gate(), gate(), gate()];
  let session: Session | undefined;
  let leaving: NodeJS.Timeout | undefined;
  const stop = (): void => {
    session?.end();
    leaving ??= setTimeout(() => ended.open(), REMOVAL * 1000);
  };
  const giveUp = setTimeout(
    () => {
      problem = `the smoke test on ${observer.name} did not finish`;
      stop();
    },
    (2 * (patience + grace) + takeover + DNS_PATIENCE + GIVE_UP + nodes.length) * 1000,
  );
  try {
    const runner = await context.runner(observer.name);
    session = runner.open(script, {
      onLine: (line) => {
        if (line.startsWith('@problem ')) problem = line.slice(9);
        else if (line === '@go') go.open();
        else if (line === '@finished') finished.open();
        else if (line.startsWith('@')) sections.set(line.slice(1), (lines = []));
        else lines.push(line);
      },
    });
    void session.done.catch((error: unknown) => void (problem ??= messageOf(error))).then(() => ended.open());
    context.stop.addEventListener('abort', stop, { once: true });
    if (context.stop.aborted) stop();
    await Promise.race([go.passed, ended.passed]);
    const section = (name: string): string[] => sections.get(name) ?? [];
    const services = readServices(section('created'));
    const trial = { namespace, observer: observer.name, services };
    if (problem !== undefined || !services) {
      const said = section('created').filter((line) => /error|forbidden|refused|unable|denied/i.test(line));
      return {
        ...trial,
        observer: undefined,
        problem: problem ?? 'the smoke test ended early',
        evidence: said.slice(0, 2).join('\n'),
        pods,
        calls: {},
        work: {},
      };
    }
    readPods(section('ready'), pods);
    dropForeignAddresses(pods, context);
    const [calls] = await Promise.all([
      callAll(context, {
        namespace,
        pods,
        services,
        opened,
        deniedPort,
        outward: checks.includes(outside),
        everybody: checks.some(({ deep }) => deep),
      }),
      Promise.race([finished.passed, ended.passed]),
    ]);
    const work = Object.fromEntries(
      [...sections].filter(([name]) => name.startsWith('work ')).map(([name, text]) => [name.slice(5), text.join('\n')]),
    );
    return { ...trial, problem, pods, calls, work };
  } catch (error) {
    return { namespace, observer: undefined, problem: messageOf(error), pods, services: undefined, calls: {}, work: {} };
  } finally {
    clearTimeout(giveUp);
    context.stop.removeEventListener('abort', stop);
    stop();
    // The objects are being deleted when the script has ended.
    if (session) await ended.passed;
    clearTimeout(leaving);
  }
}

interface Calling {
  namespace: string;
  pods: Readonly<Record<string, TrialPod>>;
  services: { echo: string; self: string };
  /** The port of every node that leads to its pod. */
  opened: number | undefined;
  deniedPort: number | undefined;
  /** Whether pods are to reach what is outside. */
  outward: boolean;
  /** Whether each calls all others, however many they are. */
  everybody: boolean;
}

/** Every node's pod calls others, each node in one round trip. */
async function callAll(
  context: VerifyContext,
  { namespace, pods, services, opened, deniedPort, outward, everybody }: Calling,
): Promise<Record<string, Call[]>> {
  const addresses = Object.values(pods).flatMap(({ name, address }): [string, string][] =>
    address === undefined ? [] : [[name, address]],
  );
  const running = context.cluster.hosts.filter(({ name }) => pods[name]?.address !== undefined);
  /** The next node in a ring, so that every port is tried from somewhere else. */
  const openedOn = (node: string): { pod: string; address: string; port: number } | undefined => {
    const next = running[(running.findIndex(({ name }) => name === node) + 1) % running.length];
    return opened === undefined || !next ? undefined : { pod: pods[next.name]!.name, address: nodeAddress(next), port: opened };
  };
  const calls = await Promise.all(
    context.cluster.hosts.filter(isNode).map(async (host): Promise<[string, Call[]]> => {
      const { name: node } = host;
      const { name: pod, address } = pods[node]!;
      if (address === undefined) return [node, []];
      const name = context.cluster.addons.coredns ? 'echo' : undefined;
      const script = callerScript({
        namespace,
        own: { name: pod, address },
        port: PORT,
        pods: Object.fromEntries(
          everybody ? addresses : someOf(addresses, { at: addresses.findIndex(([called]) => called === pod), seed: namespace }),
        ),
        services: { ...services, name },
        hostPort: openedOn(node),
        deniedPort,
        outside: outward ? targetOf(context, host) : undefined,
        runtime: containerdPlace(context.facts[node]!).state,
        patience: context.patience,
      });
      try {
        const timeoutMs = (Math.max(context.patience, DNS_PATIENCE) + context.patience + 60 + (everybody ? addresses.length : 0)) * 1000;
        const result = await (await context.runner(node)).run(script, { timeoutMs, signal: context.stop });
        return [node, result.stdout.split('\n').flatMap(parseCall)];
      } catch (error) {
        return [node, [{ kind: 'host', to: '-', ok: false, answer: messageOf(error) }]];
      }
    }),
  );
  return Object.fromEntries(calls);
}

/** A line of callerScript. */
export function parseCall(line: string): Call[] {
  const [, kind, to, answer] =
    /^(pod|large|dns|search|service|self|outside|host|host-service|host-port|exempt|denied|nothing) (\S+) (.*)$/.exec(line.trimEnd()) ?? [];
  if (kind === undefined) return [];
  if (kind === 'nothing') return [{ kind: 'host', to: '-', ok: false, answer: answer! }];
  const call = { kind: kind as Call['kind'], to: to! };
  if (kind === 'search') return [{ ...call, ok: answer === '.', answer: answer!.replace(/ ?\.$/, '') }];
  if (kind === 'outside') return [{ ...call, ok: answer === 'reached', answer: answer! }];
  if (kind === 'exempt') return [{ ...call, ok: answer!.startsWith('HTTP 200'), answer: answer! }];
  if (kind === 'denied') return [{ ...call, ok: !answer!.startsWith('HTTP '), answer: answer! }];
  if (kind === 'large' && answer!.startsWith('HTTP 200 ')) return [{ ...call, ok: true, answer: to! }];
  // The zone of each pod's CoreDNS is the pod's name.
  const pod = /^HTTP 200 .*zone="([\w-]+)\."/.exec(answer!)?.[1];
  return [{ ...call, ok: pod !== undefined, answer: pod ?? answer! }];
}

/** What the last gathering says; when it is too old to tell, every node can. */
function canRunPods(context: VerifyContext, host: Host): boolean {
  if (!context.statesAreCurrent) return true;
  const units = context.states[host.name]?.units ?? {};
  return ['kubelet.service', containerdPlace(context.facts[host.name]!).unit].every(
    (unit) => units[unit]?.active === 'active' || units[unit]?.starting === true,
  );
}

function readServices(lines: readonly string[]): { echo: string; self: string } | undefined {
  const address = (name: string): string | undefined =>
    lines.map((line) => line.split(' ')).find(([kind, found]) => kind === 'Service' && found === name)?.[2];
  const [echo = '', self = ''] = [address('echo'), address('self')];
  return isIPv4(echo) && isIPv4(self) ? { echo, self } : undefined;
}

/**
 * Lines of the observer's `@ready`, into what is known of the pods: `NAME ADDRESS` for pods that are ready; `NAME ADDRESS PHASE[ Ready]: WHY` when some are
 * not. A kubelet chooses the words.
 */
export function readPods(printed: readonly string[], pods: Record<string, TrialPod>): void {
  const lines = printed.map(unquoted);
  for (const line of lines) {
    const [, name, address, phase, ready, why] = /^(echo-\d+) (\S+)(?: (\w*)( Ready)?:(.*))?$/.exec(line) ?? [];
    const node = Object.keys(pods).find((key) => pods[key]!.name === name);
    if (node === undefined || pods[node]!.problem !== undefined) continue;
    const isUp = phase === undefined || ready !== undefined;
    if (isUp && !isIPv4(address!)) continue;
    pods[node] = isUp ? { name: name!, address } : { name: name!, problem: `${phase}${why!.trim() === '' ? '' : `: ${why!.trim()}`}` };
  }
  // What the kubelet tells of a pod without a network stands in events alone; the last one counts.
  const events = new Map(
    lines.flatMap((line) => (line.startsWith('event ') ? [[line.split(' ')[1]!, line.split(' ').slice(2).join(' ')]] : [])),
  );
  for (const [node, { name, address, problem }] of Object.entries(pods)) {
    const event = events.get(name);
    if (address === undefined && problem === undefined) pods[node] = { name, problem: 'it was not created' };
    // Only where the pod itself gives no more than a reason.
    else if (event !== undefined && /^\w*(: \w+)?$/.test(problem ?? ' ')) pods[node] = { name, problem: `${problem}: ${event}` };
  }
}

/** A pod with an address outside its node's subnet is a finding. It is not called: the request would leave the cluster by the default route. */
export function dropForeignAddresses(pods: Record<string, TrialPod>, context: VerifyContext): void {
  // With leases in etcd, a node's subnet is not the one that the API has; and a run may have registered the node again.
  const nodes = context.statesAreCurrent && !leasesInEtcd(context.cluster) ? registeredNodes(context) : undefined;
  for (const [node, { name, address }] of Object.entries(pods)) {
    const subnet = nodes?.get(node)?.podCidr ?? context.cluster.network.podCidr;
    if (address !== undefined && !contains(subnet, address)) pods[node] = { name, problem: `${FOREIGN_ADDRESS} ${subnet}: ${address}` };
  }
}

function gate(): { passed: Promise<void>; open(): void } {
  let open!: () => void;
  const passed = new Promise<void>((resolve) => (open = resolve));
  return { passed, open: () => open() };
}
