import { hasClusterDns } from '../../addons/cluster-dns.ts';
import { TEST_SERVER } from '../../components/test-server.ts';
import { pinnedImageTag, versionOf } from '../../artifacts/catalog.ts';
import { isSlipwayError, messageOf } from '../../base/errors.ts';
import { quote, type Shell } from '../../base/quote.ts';
import type { TestImage } from '../../components/container-runtime.ts';
import { podNetworkOf, runtimeOf } from '../../components/provider.ts';
import { isControlPlane, isNode, nodeAddress, VERIFY_NAMESPACE_PREFIX } from '../../components/topology.ts';
import { contains } from '../../config/addresses.ts';
import type { Host } from '../../config/cluster.ts';
import { kubeOn } from '../../kube/client.ts';
import type { Runner } from '../../remote/runner.ts';
import { registeredNodes } from '../../view/nodes.ts';
import { freePort, hostPort } from './host-port.ts';
import { takeoverSeconds } from './leader.ts';
import { networkPolicy } from './network-policy.ts';
import { outside, targetOf } from './outside.ts';
import { someOf } from '../some-of.ts';
import { apiHosts, invalidResponse } from './query.ts';
import { removeLeftovers } from './smoke-test-leftovers.ts';
import { createObjects, observerLabel, serviceAddresses, unlabelledNamespace, waitForEndpoints } from './smoke-test-objects.ts';
import { waitForEchoPods } from './smoke-test-pods.ts';
import { callerScript, DNS_PATIENCE } from './smoke-test-script.ts';
import {
  notTried,
  type AnyCheck,
  type Call,
  type SmokeTest,
  type SmokeTestResult,
  type SmokeTestPod,
  type VerifyContext,
} from './verify.ts';

/** A reason why the smoke test did not run. The hosts check gives the details. */
export const UNANSWERED = 'no control plane answers';

/** What the API server says for a webhook, or for a ValidatingAdmissionPolicy, that does not admit an object. */
export const DENIED = /denied (the )?request/;

export const EXEMPT =
  'exempt namespaces with the label slipway.dev/verify from that policy: they exist for a few seconds, for the smoke test';

/** That plugin overrides `imagePullPolicy: Never`, and no registry has the tags under which nodes keep the test images. */
export const alwaysPulls = ({ cluster }: VerifyContext): boolean =>
  /\bAlwaysPullImages\b/.test(cluster.components['kube-apiserver']?.args['enable-admission-plugins'] ?? '');

export const PULLS = 'the admission plugin AlwaysPullImages lets no pod start from an image that only the nodes have';

export const FOREIGN_ADDRESS = 'a pod got an address outside';

export const NEVER_PULLED = /ErrImageNeverPull/;

/**
 * The kubelet reports the same error for a missing image and for one that it withholds. Its pull record is named after the image id, and is
 * also cached in memory (kubernetes, pkg/kubelet/images/pullmanager).
 */
export function imageWithheld(name: string): string {
  const id: Shell = `crictl inspecti -o go-template --template '{{.status.id}}' ${quote(pinnedImageTag(name))}`;
  const forget = `rm /var/lib/kubelet/image_manager/pulled/sha256-$(printf %s $(${id}) | sha256sum | cut -c-64) && systemctl restart kubelet`;
  return `if the test image is gone from the node, slipway apply imports it again; if not, a pod has pulled the same image, and the kubelet withholds it until root runs there: ${forget}`;
}

/** The hint for a pod with the pause image that does not start. */
export const pausePodHint = (state: string): string =>
  NEVER_PULLED.test(state) ? imageWithheld('image-pause') : 'see the kubelet log: journalctl -u kubelet on the node';

/** How a test pod refers to an image that every node has. */
export const testImage = (context: VerifyContext, artifact: string): TestImage =>
  runtimeOf(context).testImage(artifact, versionOf(artifact, context.versions));

const PORT = 8080;
/** The port of each pod, and of the node-local Service, that a NetworkPolicy closes. */
const DENIED_PORT = 8081;
/** Seconds that a pod may need to start when everything works. */
export const POD_START = 20;
/** Seconds that the kubelet gives the runtime to create a sandbox before it reports an error (k8s.io/cri-client, RunPodSandbox). */
const SLOW_RUNTIME = 240;

/** Extra seconds for a node that is making progress without errors: a run must not fail on a slow host. `slipway verify` has `--wait`. */
export const graceOf = ({ statesAreCurrent }: VerifyContext): number => (statesAreCurrent ? 0 : SLOW_RUNTIME);

/** The smoke test times out this many seconds after all its deliberate waits, plus one second for each node. */
const GIVE_UP = 120;

/** No image is pulled: every node has the test images. `suffix` makes the namespace's name unique. */
export async function runSmokeTest(
  context: VerifyContext,
  { checks, suffix }: { checks: readonly AnyCheck[]; suffix: string },
): Promise<SmokeTestResult> {
  const namespace = `${VERIFY_NAMESPACE_PREFIX}${suffix}`;
  let last: SmokeTestResult = {
    namespace,
    observer: undefined,
    problem: context.unread.some(({ host }) => isControlPlane(host)) ? UNANSWERED : 'there is no control plane',
    pods: {},
    services: undefined,
    calls: {},
    work: {},
  };
  if (alwaysPulls(context)) return { ...last, problem: PULLS };
  for (const [i, observer] of apiHosts(context).entries()) {
    // The previous attempt's namespace is still being deleted.
    last = await tryFrom(context, { checks, namespace: i === 0 ? namespace : `${namespace}-${i}`, observer });
    if (last.observer !== undefined || context.stop.aborted) return last;
  }
  return last;
}

interface From {
  checks: readonly AnyCheck[];
  namespace: string;
  observer: Host;
}

/** The parameters of a smoke test, known before anything is created. */
interface Setup extends From, Pick<Calling, 'opened' | 'deniedPort'> {
  /** By node. On nodes that cannot run pods, `problem` is already set. */
  pods: Record<string, SmokeTestPod>;
  /** Seconds for pods to start, and more for those that are only slow. */
  patience: number;
  grace: number;
  /** Seconds for the controllers to see the pods: one of them must become the leader. */
  takeover: number;
}

function setupOf(context: VerifyContext, from: From): Setup {
  const podOn = (host: Host, name: string): SmokeTestPod =>
    canRunPods(context, host) ? { name } : { name, problem: 'its kubelet or container runtime does not run' };
  return {
    ...from,
    pods: Object.fromEntries(context.cluster.hosts.filter(isNode).map((host, i) => [host.name, podOn(host, `echo-${i}`)])),
    opened: from.checks.includes(hostPort) ? freePort(context) : undefined,
    deniedPort: from.checks.includes(networkPolicy) ? DENIED_PORT : undefined,
    patience: Math.max(context.patience, POD_START),
    grace: graceOf(context),
    takeover: Math.max(context.patience, takeoverSeconds(context.cluster, 'kube-controller-manager')),
  };
}

const manifestOf = (context: VerifyContext, { namespace, observer, pods, opened, deniedPort }: Setup): string =>
  context.render('verify/smoke-test.yaml.hbs', {
    namespace,
    unlabelled: unlabelledNamespace(namespace),
    observer: observerLabel(observer.name),
    port: PORT,
    hostPort: opened,
    deniedPort,
    images: { server: testImage(context, TEST_SERVER.image), pause: testImage(context, 'image-pause') },
    nodes: Object.entries(pods).map(([name, pod]) => ({ name, pod: pod.name })),
  });

/** Runs the smoke test through one control plane, and returns when its objects are being deleted. */
async function tryFrom(context: VerifyContext, from: From): Promise<SmokeTestResult> {
  const setup = setupOf(context, from);
  const { namespace, observer, pods, patience, grace, takeover } = setup;
  const notRun: SmokeTestResult = { namespace, observer: undefined, problem: undefined, pods, services: undefined, calls: {}, work: {} };
  const unfinished = `the smoke test on ${observer.name} did not finish`;
  const deadline = new AbortController();
  const seconds = 2 * (patience + grace) + takeover + DNS_PATIENCE + GIVE_UP + Object.keys(pods).length;
  const timer = setTimeout(() => deadline.abort(), seconds * 1000);
  const stop = AbortSignal.any([context.stop, deadline.signal]);
  try {
    const runner = await context.runner(observer.name);
    const objects = await createObjects(runner, { namespace, manifest: manifestOf(context, setup), pods: Object.keys(pods).length, stop });
    try {
      const result = objects.failure ?? (await exercise({ ...context, stop }, runner, setup));
      return { ...notRun, ...result, ...(deadline.signal.aborted && { problem: unfinished }) };
    } finally {
      await objects.remove();
    }
  } catch (error) {
    return { ...notRun, problem: deadline.signal.aborted ? unfinished : messageOf(error), ...evidenceOf(error) };
  } finally {
    clearTimeout(timer);
    // Ends the requests that are still running after another one has failed.
    deadline.abort();
  }
}

const evidenceOf = (error: unknown): { evidence?: string } => (isSlipwayError(error) && error.evidence ? { evidence: error.evidence } : {});

/** Waits for the pods, then runs the calls between them and the workload checks in parallel. */
async function exercise(context: VerifyContext, runner: Runner, setup: Setup): Promise<Partial<SmokeTestResult>> {
  const { checks, namespace, observer, opened, deniedPort } = setup;
  const kube = kubeOn(runner, context.stop);
  const [pods, services] = await Promise.all([
    waitForEchoPods({ kube, namespace }, setup),
    serviceAddresses(kube, namespace),
    removeLeftovers(kube, namespace),
  ]);
  dropForeignAddresses(pods, context);
  const running = Object.entries(pods).flatMap(([node, { name, address }]) => (address === undefined ? [] : [{ name, node }]));
  if (running.length > 0) await waitForEndpoints(kube, { namespace, seconds: setup.takeover });
  const shell = async (script: Shell): Promise<string> =>
    (await runner.run(`exec 2>&1\n${script}`, { timeoutMs: Infinity, signal: context.stop })).stdout;
  const scope = { outward: checks.includes(outside), everybody: checks.some(({ deep }) => deep) };
  const [calls, work] = await Promise.all([
    callAll(context, { namespace, pods, services, opened, deniedPort, ...scope }),
    runWorkloadChecks(checks, { namespace, kube, shell, pods: running }, context),
  ]);
  return { observer: observer.name, pods, services, calls, work };
}

/** A check whose request fails counts as not tried, and the others continue. */
async function runWorkloadChecks(checks: readonly AnyCheck[], test: SmokeTest, context: VerifyContext): Promise<SmokeTestResult['work']> {
  const results = checks
    .filter((check) => 'work' in check)
    .map(async (check) => {
      const result = await check
        .work(test, context)
        .catch((error: unknown) => invalidResponse(error) ?? { ...notTried(messageOf(error)), ...evidenceOf(error) });
      return [check.id, result] as const;
    });
  return Object.fromEntries(await Promise.all(results));
}

interface Calling {
  namespace: string;
  pods: Readonly<Record<string, SmokeTestPod>>;
  services: { echo: string; self: string };
  /** The hostPort of each node's test pod. */
  opened: number | undefined;
  deniedPort: number | undefined;
  /** Whether to test outbound access from pods. */
  outward: boolean;
  /** Whether each pod calls all others, however many there are. */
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
  /** The next node in a ring, so that every hostPort is tested from another node. */
  const openedOn = (node: string): { pod: string; address: string; port: number } | undefined => {
    const next = running[(running.findIndex(({ name }) => name === node) + 1) % running.length];
    return opened === undefined || !next ? undefined : { pod: pods[next.name]!.name, address: nodeAddress(next), port: opened };
  };
  const calls = await Promise.all(
    context.cluster.hosts.filter(isNode).map(async (host): Promise<[string, Call[]]> => {
      const { name: node } = host;
      const { name: pod, address } = pods[node]!;
      if (address === undefined) return [node, []];
      const name = hasClusterDns(context.cluster) ? 'echo' : undefined;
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
        socket: runtimeOf(context).on(context.cluster, context.facts[node]!).socket,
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

/** Parses a line of callerScript's output. */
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
  // The zone of each pod's DNS server is the pod's name.
  const pod = /^HTTP 200 .*zone="([\w-]+)\."/.exec(answer!)?.[1];
  return [{ ...call, ok: pod !== undefined, answer: pod ?? answer! }];
}

/** Decides from the last gathered state. If that is stale, every node is assumed to be able to run pods. */
function canRunPods(context: VerifyContext, host: Host): boolean {
  if (context.podNetworkMissing) return false;
  if (!context.statesAreCurrent) return true;
  const units = context.states[host.name]?.units ?? {};
  return ['kubelet.service']
    .concat(runtimeOf(context).on(context.cluster, context.facts[host.name]!).unit ?? [])
    .every((unit) => units[unit]?.active === 'active' || units[unit]?.starting === true);
}

/** A pod with an address outside its node's subnet is a finding. It is not called: the request would leave by the default route. */
export function dropForeignAddresses(pods: Record<string, SmokeTestPod>, context: VerifyContext): void {
  // A run may have registered the node again, with another subnet.
  const nodes = context.statesAreCurrent && podNetworkOf(context).usesNodeSubnets(context.cluster) ? registeredNodes(context) : undefined;
  for (const [node, { name, address }] of Object.entries(pods)) {
    const subnet = nodes?.get(node)?.podCidr ?? context.cluster.network.podCidr;
    if (address !== undefined && !contains(subnet, address)) pods[node] = { name, problem: `${FOREIGN_ADDRESS} ${subnet}: ${address}` };
  }
}
