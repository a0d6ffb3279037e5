import type { Placed } from '../../base/interleave.ts';
import { andMore, list as listOf } from '../../base/words.ts';
import type { ComponentVersions } from '../../artifacts/catalog.ts';
import type { Shell } from '../../base/quote.ts';
import type { DeclaredProvider } from '../../components/provider.ts';
import type { Cluster, Host } from '../../config/cluster.ts';
import type { Emit } from '../../engine/events.ts';
import type { HostState } from '../../engine/state.ts';
import type { Facts } from '../../facts/facts.ts';
import { declarations, type Declared } from '../../components/declare.ts';
import type { Kube } from '../../kube/client.ts';
import type { Inventory } from '../../pki/types.ts';
import type { Runner } from '../../remote/runner.ts';

/** Seconds that a cluster which was just installed, or a host that has just booted, may need until everything runs. */
export const STARTUP_SECONDS = 90;

/** The input of a verification. */
export interface VerifyContext {
  /** Normalized: every host has its final name and private address. */
  cluster: Cluster;
  providers: readonly (DeclaredProvider & VerifyExtension)[];
  /** The user has yet to install a pod network, so nodes cannot be Ready. See missing-network.ts. */
  podNetworkMissing?: boolean;
  /** Names of the cluster file's hosts that were skipped, and so are not in `cluster`. */
  leftOut: readonly string[];
  /** Why these hosts do not belong to the state directory's cluster; undefined if they do. */
  identityProblem?: { message: string; hint?: string | undefined } | undefined;
  /** How to reach the cluster file's version, if apply cannot do it. */
  versionHint?: string | undefined;
  /** Hosts that are not in `cluster` because they could not be read. */
  unread: readonly Unread[];
  /** By host name, as `states`. */
  facts: Readonly<Record<string, Facts>>;
  /** The last gathered state of each host. */
  states: Readonly<Record<string, HostState>>;
  /** `states` was gathered a moment ago, and nothing has changed since. */
  statesAreCurrent: boolean;
  /** Names of the hosts that the preceding run was limited to; undefined for all. */
  limit?: readonly string[] | undefined;
  versions: ComponentVersions;
  /** Overrides of `versions`, by host name. */
  hostVersions?: Readonly<Record<string, ComponentVersions>> | undefined;
  inventory: Inventory;
  /** Milliseconds since 1970. */
  now: number;
  render(template: string, data: Readonly<Record<string, unknown>>): string;
  runner(host: string): Promise<Runner>;
  emit: Emit;
  /** When aborted, the verification removes what it created in the cluster and ends. */
  stop: AbortSignal;
  /** Seconds to wait for components to start: long after an installation, short on a running cluster, and zero for a status check. */
  patience: number;
}

/** What a provider adds to verification. */
export interface VerifyExtension {
  /** Checks of its own, by the id of the check that they follow. */
  verifyChecks?: Placed<AnyCheck>;
  /** For a runtime: an extra probe for the `kubelet` check, and the findings in its output. */
  runtimeCheck?: { probe: Shell; findings(host: Host, output: string): VerifyFinding[] } | undefined;
  /** For an API endpoint: additions to the `api-endpoint` check. */
  endpointCheck?: EndpointCheck;
}

interface EndpointCheck {
  /** Explains why a node got no HTTP response. */
  describe(address: string, response: string): { what: string; hint: string };
  /** A script that prints `HOST up` or `HOST down` for each API server, and the name of the program that reports it. */
  servers?: { script: Shell; reporter: string };
}

export interface Unread {
  host: Host;
  why: string;
  hint?: string | undefined;
}

/** The input of a check: the context, and what was observed on the hosts and in the cluster. */
export interface CheckContext extends VerifyContext {
  /** What the check's own probe printed on the host; undefined: the host has no such probe, or did not answer. */
  seen(host: Host): string | undefined;
  /** Why a host could not be probed, by host name. */
  unreachable: Readonly<Record<string, string>>;
  /** Available only to checks that declare `smokeTest`. */
  smokeTest: SmokeTestResult;
}

/** The results of the smoke test, which runs one pod on every node. */
export interface SmokeTestResult {
  namespace: string;
  /** The control plane whose API server was used. */
  observer: string | undefined;
  /** Why the smoke test could not run, and the output that shows it. */
  problem: string | undefined;
  evidence?: string;
  /** By node. */
  pods: Readonly<Record<string, SmokeTestPod>>;
  services: { echo: string; self: string } | undefined;
  /** The results of the calls from each node and its test pod, by node. */
  calls: Readonly<Record<string, readonly Call[]>>;
  /** The results of the workload checks, by id. */
  work: Readonly<Record<string, CheckResult>>;
}

export interface SmokeTestPod {
  name: string;
  /** Undefined if the pod is not running; `problem` then says why. */
  address?: string | undefined;
  problem?: string | undefined;
}

export interface Call {
  /**
   * - pod: from the node's pod to another pod, or to itself
   * - large: the same with full-size packets
   * - dns, service: from the pod to a Service, by name and by address
   * - self: from the pod to itself through a Service
   * - search: a lookup from the pod of a nonexistent name in each of its node's search domains
   * - outside: from the pod to a name server outside the cluster
   * - host, host-service: from the node to its pod, and to a Service
   * - host-port: from the node to the hostPort of another node's pod
   * - exempt, denied: from the node, then from its pod, to the port that a NetworkPolicy closes; a denied call is ok when it fails
   */
  kind: 'pod' | 'large' | 'dns' | 'search' | 'service' | 'self' | 'outside' | 'host' | 'host-service' | 'host-port' | 'exempt' | 'denied';
  /** For `pod`, `large` and `host-port`, the pod that was called; for `outside`, the address. */
  to: string;
  ok: boolean;
  /** The name of the pod that responded, or why none did. For `search`, the domains in which the name resolved, with the address. */
  answer: string;
}

/** One thing that must be true of a working cluster. */
export type AnyCheck = VerifyCheck | ApiCheck | WorkloadCheck;

interface CheckBase {
  /** Kebab-case; the name of its file. */
  id: string;
  /** What is true when it passes. */
  title: string;
  /** Only with --deep: it costs seconds or much traffic. */
  deep?: boolean;
  /**
   * The hosts that the check reports on individually, from its probe or, with `smokeTest`, from a pod on that host. Its result names those
   * without data. Default: none, because one host can answer for all.
   */
  covers?(host: Host): boolean;
  /** Whether `slipway status` runs this check of a provider too. */
  glanced?: true;
  /** Whether it is skipped while the cluster has no pod network. Defaults to `smokeTest`. */
  needsPods?: boolean;
  /** Default: always. */
  applies?(context: VerifyContext): boolean;
  /** A script to run on the host; `run` receives its output. All probes of a host are sent as one script and run in parallel. */
  probe?(host: Host, context: VerifyContext): string | undefined;
  /** The check uses the smoke test's results, and so waits for it to finish. */
  smokeTest?: boolean;
  /** The result from the last gathered state, without querying any host. */
  quick?(context: VerifyContext): CheckResult;
}

/** A check based on the output of its probe, or on the calls between the smoke test's pods. */
export interface VerifyCheck extends CheckBase {
  run(context: CheckContext): CheckResult;
}

/** A check that queries the Kubernetes API while the probes run. If a request fails, it is retried through the next control plane. */
export interface ApiCheck extends CheckBase {
  query(kube: Kube, context: VerifyContext): Promise<CheckResult>;
}

/** Works in the smoke test's namespace, once its pods have started or failed to. */
export interface WorkloadCheck extends CheckBase {
  smokeTest: true;
  work(test: SmokeTest, context: VerifyContext): Promise<CheckResult>;
}

/** A running smoke test. */
export interface SmokeTest {
  namespace: string;
  /** The API, through the control plane that holds the namespace. */
  kube: Kube;
  /** Runs a script on that control plane, and returns its standard output and error. */
  shell(script: Shell): Promise<string>;
  /** The test pods that run. */
  pods: readonly { name: string; node: string }[];
}

export interface CheckResult {
  /** `untried`: the check could not run, because something else is broken. */
  ok: 'pass' | 'warn' | 'fail' | 'untried';
  /** One sentence that says what was found, and where. */
  message: string;
  /** Hosts that the check covers but could not inspect. */
  unseen?: readonly string[];
  /** What to do next. */
  hint?: string;
  /** Output that supports the result. */
  evidence?: string;
  /** Machine-readable details. */
  data?: unknown;
  /** The findings behind the message, unless the check passed. */
  findings?: readonly VerifyFinding[];
}

export interface VerifyFinding {
  ok: 'warn' | 'fail';
  /** The affected hosts. Empty if it concerns the whole cluster. */
  hosts: readonly string[];
  /** What was found, without the hosts' names. */
  what: string;
  hint?: string | undefined;
  evidence?: string | undefined;
}

export function failing(
  hosts: string | readonly string[],
  what: string,
  more: { hint?: string | undefined; evidence?: string | undefined } = {},
): VerifyFinding {
  return { ok: 'fail', hosts: typeof hosts === 'string' ? [hosts] : hosts, what, ...more };
}

export function warning(
  hosts: string | readonly string[],
  what: string,
  more: { hint?: string | undefined; evidence?: string | undefined } = {},
): VerifyFinding {
  return { ...failing(hosts, what, more), ok: 'warn' };
}

/** A result with one finding. */
export const verdictOf = (finding: VerifyFinding): CheckResult => verdict([finding], { message: '' });

/** Combines findings into one result, merging equal findings across hosts. Without findings, it passes with the message in `pass`. */
export function verdict(findings: readonly VerifyFinding[], pass: { message: string; data?: unknown }): CheckResult {
  const data = pass.data === undefined ? {} : { data: pass.data };
  if (findings.length === 0) return { ok: 'pass', message: pass.message, ...data };
  const all = mergeFindings(findings);
  const sorted = [...all.filter(({ ok }) => ok === 'fail'), ...all.filter(({ ok }) => ok === 'warn')];
  const hint = joined(
    sorted.map((finding) => finding.hint),
    '; ',
  );
  const evidence = joined(
    sorted.map((finding) => finding.evidence),
    '\n',
  );
  return {
    ok: sorted[0]!.ok,
    message: sorted.map(({ hosts, what }) => (hosts.length === 0 ? what : `${list(hosts)}: ${what}`)).join('; '),
    ...(hint === undefined ? {} : { hint }),
    ...(evidence === undefined ? {} : { evidence }),
    ...data,
    findings: sorted,
  };
}

/** Merges equal findings on several hosts into one. */
export function mergeFindings(findings: readonly VerifyFinding[]): VerifyFinding[] {
  const grouped = new Map<string, VerifyFinding>();
  for (const finding of findings) {
    const key = JSON.stringify([finding.ok, finding.what]);
    const same = grouped.get(key);
    grouped.set(
      key,
      same ? { ...same, hosts: [...same.hosts, ...finding.hosts], evidence: joined([same.evidence, finding.evidence], '\n') } : finding,
    );
  }
  return [...grouped.values()];
}

/** The result of a check that cannot run because something else, which has its own check, is broken. */
export function notTried(why: string): CheckResult {
  return { ok: 'untried', message: `not tried: ${why}` };
}

function joined(texts: readonly (string | undefined)[], separator: string): string | undefined {
  const some = [...new Set(texts.filter((text) => text !== undefined && text !== ''))];
  return some.length === 0 ? undefined : some.join(separator);
}

/** `a`, `a and b`, `a, b and c`. Long lists are truncated. */
export function list(words: readonly string[], most = 8): string {
  const unique = [...new Set(words)];
  return unique.length > most ? andMore(unique, most - 1) : listOf(unique);
}

/** What the components declare for a host. */
export function declared(context: VerifyContext, host: Host): Declared[] {
  return declarations(context, host);
}

/** The value of a flag in a component's unit, or its override from the cluster file. */
export function flagOf(context: VerifyContext, host: Host, { component, flag }: { component: string; flag: string }): string | undefined {
  const own = context.cluster.components[component]?.args[flag];
  if (own !== undefined) return own;
  return declared(context, host)
    .find((entry) => entry.component.name === component)
    ?.declaration.unit?.flags?.find(({ name }) => name === flag)?.value;
}
