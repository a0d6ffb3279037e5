import { andMore, list as listOf } from '../../base/words.ts';
import type { ComponentVersions } from '../../artifacts/catalogue.ts';
import type { Cluster, Host } from '../../config/cluster.ts';
import type { Emit } from '../../engine/events.ts';
import type { HostState } from '../../engine/state.ts';
import type { Facts } from '../../facts/facts.ts';
import { declarations, type Declared } from '../../components/declare.ts';
import type { Inventory } from '../../pki/types.ts';
import type { Runner } from '../../remote/runner.ts';

/** Seconds that a cluster which was just installed, or a host that has just booted, may need until everything runs. */
export const COMING_UP = 90;

/** What a verification starts from. */
export interface VerifyContext {
  /** Normalised: every host has its final name and private address. */
  cluster: Cluster;
  /** Names of hosts of the cluster file that were not to be looked at, and so are not in `cluster`. */
  leftOut: readonly string[];
  /** Why these hosts are not the cluster of the state directory; undefined: they are. */
  identityProblem?: { message: string; hint?: string | undefined } | undefined;
  /** The way to the version of the cluster file, where apply is none. */
  versionHint?: string | undefined;
  /** Hosts that are not in `cluster` because they could not be read. */
  unread: readonly Unread[];
  /** By host name, as `states`. */
  facts: Readonly<Record<string, Facts>>;
  /** As the last gathering found the hosts. */
  states: Readonly<Record<string, HostState>>;
  /** They were gathered a moment ago, and nothing was changed since. */
  statesAreCurrent: boolean;
  /** Names of the only hosts that the run before has planned for; undefined: all. */
  limit?: readonly string[] | undefined;
  versions: ComponentVersions;
  /** What single hosts are to have instead, by name. */
  hostVersions?: Readonly<Record<string, ComponentVersions>> | undefined;
  inventory: Inventory;
  /** Milliseconds since 1970. */
  now: number;
  render(template: string, data: Readonly<Record<string, unknown>>): string;
  runner(host: string): Promise<Runner>;
  emit: Emit;
  /** Aborted: what was made in the cluster is removed, and the verification ends. */
  stop: AbortSignal;
  /** Seconds that something may still need to come up: long after an installation, short when the cluster is said to run, none for a single look. */
  patience: number;
}

export interface Unread {
  host: Host;
  why: string;
  hint?: string | undefined;
}

/** What a check answers from: the context, and what was seen on the hosts and in the cluster. */
export interface CheckContext extends VerifyContext {
  /** What the check's own probe printed on the host; undefined: the host has no such probe, or did not answer. */
  seen(host: Host): string | undefined;
  /** Why a host could not be looked at, by its name. */
  unreachable: Readonly<Record<string, string>>;
  /** What pods of our own found out; only for checks that declare `trial`. */
  trial: Trial;
}

/** What pods of our own, one on every node, found out about the cluster. */
export interface Trial {
  namespace: string;
  /** The control plane whose API server was used. */
  observer: string | undefined;
  /** Why nothing could be tried, and the lines that show it. */
  problem: string | undefined;
  evidence?: string;
  /** By node. */
  pods: Readonly<Record<string, TrialPod>>;
  services: { echo: string; self: string } | undefined;
  /** What each node's pod and the node itself found when they called, by node. */
  calls: Readonly<Record<string, readonly Call[]>>;
  /** What was done on the observer for each check, by its id. */
  work: Readonly<Record<string, string>>;
}

export interface TrialPod {
  name: string;
  /** Missing: it does not run, and `problem` says why. */
  address?: string | undefined;
  problem?: string | undefined;
}

export interface Call {
  /**
   * pod: from the node's pod to another (or itself); large: the same with packets of full size; dns, service, self: from the pod to a Service by name, by address, and to itself
   * through a Service; outside: from the pod to a name server outside of the cluster; host: from the node to its pod; host-service: from the node to a Service; host-port: from the node to the port of another
   * node that leads to its pod; search: from the pod for a name that nobody has, below each domain that its node searches; exempt, denied: from the node, then from its pod,
   * to the pod's port that a NetworkPolicy closes. A denied call is ok when it fails.
   */
  kind: 'pod' | 'large' | 'dns' | 'search' | 'service' | 'self' | 'outside' | 'host' | 'host-service' | 'host-port' | 'exempt' | 'denied';
  /** Of kind `pod`, `large` and `host-port`: the pod that was called; of `outside`: the address. */
  to: string;
  ok: boolean;
  /** The name of the pod that answered, or the reason why none did; of `search`: the domains in which there is such a name, with its address. */
  answer: string;
}

/** One thing that must be true of a working cluster. */
export interface VerifyCheck {
  /** Kebab-case; the name of its file. */
  id: string;
  /** What is true when it passes. */
  title: string;
  /** Only with --deep: it costs seconds or much traffic. */
  deep?: boolean;
  /**
   * The hosts that it says something of, each by what was seen there itself: by its own probe, or with `trial` by a pod that runs there. Those where
   * nothing was seen are named in its answer. Default: none, because one host can answer for all.
   */
  covers?(host: Host): boolean;
  /** Default: always. */
  applies?(context: VerifyContext): boolean;
  /** Shell text whose output on the host `run` gets to see; all probes of a host go there in one script, and run side by side. */
  probe?(host: Host, context: VerifyContext): string | undefined;
  /** Answers from the trial: not before it has ended. */
  trial?: boolean;
  /** Shell text that is run on a control plane while the trial's pods are there; `context.trial.work` has what it prints. */
  work?(trial: { namespace: string; observer: Host; pods: readonly { name: string; node: string }[] }, context: VerifyContext): string;
  run(context: CheckContext): CheckResult;
  /** The answer that the last gathering already holds, without asking any host. */
  quick?(context: VerifyContext): CheckResult;
}

export interface CheckResult {
  /** `untried`: it could not be looked at, because something else is broken. */
  ok: 'pass' | 'warn' | 'fail' | 'untried';
  /** One sentence: what was found, and of what. */
  message: string;
  /** Hosts that the answer says nothing of, though it should. */
  unseen?: readonly string[];
  /** What to do next. */
  hint?: string;
  /** Lines that show it. */
  evidence?: string;
  /** Numbers and names for machines. */
  data?: unknown;
  /** What the message is made of, when it is not a pass. */
  findings?: readonly VerifyFinding[];
}

export interface VerifyFinding {
  ok: 'warn' | 'fail';
  /** The hosts it is true of; empty: the cluster as a whole. */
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

/** One answer out of many findings; the same finding on several hosts is said once. Without findings: the words of the pass. */
export function verdict(findings: readonly VerifyFinding[], pass: { message: string; data?: unknown }): CheckResult {
  const data = pass.data === undefined ? {} : { data: pass.data };
  if (findings.length === 0) return { ok: 'pass', message: pass.message, ...data };
  const all = onceEach(findings);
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

/** What is found alike on several hosts, as one finding of all of them. */
export function onceEach(findings: readonly VerifyFinding[]): VerifyFinding[] {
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

/** For what cannot be looked at because something else is broken, which has its own check. */
export function notTried(why: string): CheckResult {
  return { ok: 'untried', message: `not tried: ${why}` };
}

function joined(texts: readonly (string | undefined)[], separator: string): string | undefined {
  const some = [...new Set(texts.filter((text) => text !== undefined && text !== ''))];
  return some.length === 0 ? undefined : some.join(separator);
}

/** `a`, `a and b`, `a, b and c`; many are cut. */
export function list(words: readonly string[], most = 8): string {
  const unique = [...new Set(words)];
  return unique.length > most ? andMore(unique, most - 1) : listOf(unique);
}

/** What the components declare for a host. */
export function declared(context: VerifyContext, host: Host): Declared[] {
  return declarations(context, host);
}

/** The value of a flag of a component's unit, with what the cluster file sets instead. */
export function flagOf(context: VerifyContext, host: Host, { component, flag }: { component: string; flag: string }): string | undefined {
  const own = context.cluster.components[component]?.args[flag];
  if (own !== undefined) return own;
  return declared(context, host)
    .find((entry) => entry.component.name === component)
    ?.declaration.unit?.flags?.find(({ name }) => name === flag)?.value;
}

/** Of a go-template: the message of a status, where it has one. A kubelet chooses the words: quoted, they begin no line of their own. */
export const MESSAGE = '{{with .message}} {{printf "%q" .}}{{end}}';

/** A line with such messages, for people. */
export const unquoted = (line: string): string =>
  line.replace(/"((?:[^"\\]|\\.)*)"/g, (_, words: string) =>
    words.replace(/\\(["\\nt])/g, (__, sign: string) => (/[nt]/.test(sign) ? ' ' : sign)),
  );

const WHY = ` {{urlquery .reason}}${MESSAGE}`;

/** Of a go-template over the containers of a pod: why one does not run. */
export const CONTAINER_STATE = `{{with .state.waiting}}${WHY}{{end}}{{with .state.terminated}}${WHY}{{end}}`;
