import type { Addon } from '../addons/addon.ts';
import { catalog } from '../addons/catalog/index.ts';
import { addonComponents } from '../addons/components.ts';
import { API_SERVER_UNIT, kubeApiserver } from '../components/kube-apiserver.ts';
import { kubeProxy, PROXY_UNIT } from '../components/kube-proxy.ts';
import { controlPlanes, isNode } from '../components/topology.ts';
import type { Host } from '../config/cluster.ts';
import type { Phase } from '../engine/phase.ts';
import { shortDigestOf } from '../engine/plan.ts';
import type { Desired, StepId } from '../engine/step.ts';
import { nodesFrom, registeredNodes } from '../view/nodes.ts';
import { builtIns, enabledBuiltIns, hostFor, setOf, textOf, type BuiltIn } from './addons/built-in.ts';
import { inventoryOf, prunings } from './addons/compare.ts';
import { applyStep, concernOf, pruneStep } from './addons/steps.ts';
import { plannedHosts, stateOf, type Context } from './context/context.ts';
import { dropUnreadable } from './foreign/objects.ts';
import { helmSteps } from './helm.ts';
import { certificateState } from './issue-certificates.ts';
import { observerOf } from './observer.ts';
import { API_READY, hasUnit, serves } from './rollout/turn.ts';
import { awaitedImages } from './runtime.ts';
import { recordedOf } from './steps/drift.ts';
import { installOn, stepsOf } from './steps/install.ts';
import { addonStep, apiStep, identityStep, kubeletUpStep, expiredRestartStep, healthyStep, unitStep } from './steps/step-ids.ts';
import { RETRY_SECONDS } from './tasks/retry.ts';

export const addons: Phase<Context> = {
  id: 'addons',
  title: 'Cluster services',
  summary: 'Applies the RBAC permissions of the components and the built-in add-ons, and removes add-ons that were disabled.',
  plan(context) {
    const observer = observerOf(context);
    if (!observer) return [];
    const enabled = enabledBuiltIns(context);
    const objects = enabled.flatMap((one) => setOf(context, one).entries.map(({ object }) => object));
    const work = [
      ...dropUnreadable(context, observer, objects),
      ...[...new Set(enabled.map(({ addon }) => addon))].flatMap((addon) => addonSteps(context, addon)),
      ...pruneSteps(context),
    ];
    const hosts = controlPlanes(context.cluster).filter(({ name }) => name === observer.name || work.some(({ host }) => host === name));
    return [...hosts.map((host) => apiReadyStep(context, host, work)), ...work, ...helmSteps(context)];
  },
};

/** An upgrade or a key rotation must not depend on the health of add-ons. */
export const toleratesAddons = ({ intent }: Pick<Context, 'intent'>): boolean => intent.verb === 'upgrade' || intent.verb === 'rotate';

/** The steps that apply the selected built-in add-ons. */
export const builtInSteps = (context: Context, select: (addon: Addon) => boolean): StepId[] =>
  enabledBuiltIns(context).flatMap(({ addon, template }) => {
    const host = select(addon) ? hostFor(context, addon) : undefined;
    return host === undefined ? [] : addonStep(host, template.name);
  });

/** Whether another add-on waits until this one is ready. */
export const isDependency = (context: Context, { name }: Addon): boolean =>
  [...enabledBuiltIns(context).map(({ addon }) => addon), ...(context.userAddons ?? [])].some(({ dependsOn }) => dependsOn?.includes(name));

/** The context for a command that installs no add-ons. It excludes those that are enabled in the cluster file but not installed yet. */
export function withInstalledAddons(context: Context): Context {
  const { cluster, addonState } = context;
  const isInstalled = ({ template: { name } }: BuiltIn): boolean =>
    addonState?.inventories.has(name) === true ||
    controlPlanes(cluster).some((host) => addonStep(host, name) in stateOf(context, host).recorded);
  const installed = new Set(
    builtIns(context)
      .filter(isInstalled)
      .map(({ addon }) => addon),
  );
  // The control planes that were read did not install the cluster, so their records are inconclusive.
  if (![...installed].some(({ essential }) => essential)) return context;
  const pending = catalog.flatMap((addon) => (addon.field === undefined || installed.has(addon) ? [] : [[addon.field, false] as const]));
  return { ...context, cluster: { ...cluster, addons: { ...cluster.addons, ...Object.fromEntries(pending) } } };
}

function addonSteps(context: Context, addon: Addon): Desired[] {
  const host = hostFor(context, addon);
  if (host === undefined) return [];
  const files = stepsOf(installOn(context, host, addonComponents.get(addon)!));
  const templates = enabledBuiltIns(context).filter((one) => one.addon === addon);
  return [...files, ...templates.map((one) => templateStep(context, one, { host, files: files.map(({ id }) => id) }))];
}

function templateStep(context: Context, builtIn: BuiltIn, { host, files }: { host: Host; files: readonly StepId[] }): Desired {
  const { addon, template } = builtIn;
  const { name, summary, hostFiles, firstNodes } = template;
  const set = setOf(context, builtIn);
  const optional = toleratesAddons(context) && !addon.essential;
  // A new add-on has nothing to roll back to. Verification waits for it, side by side with its other checks.
  // While an upgrade drains nodes, pods may be pending for a long time.
  const isLast = enabledBuiltIns(context).findLast((one) => one.addon === addon) === builtIn;
  const wait = optional ? 'none' : isLast && isDependency(context, addon) ? 'all' : 'previously-ready';
  const step = applyStep(context, set, {
    ...{ id: addonStep(host, name), host, summary, wait, ...(optional && { optional }) },
    // A reissued certificate does not count as a change to the cluster file.
    wanted: shortDigestOf(textOf(context, template)),
    timeoutSeconds: context.cluster.rollout.timeoutSeconds,
    retrySeconds: RETRY_SECONDS,
  });
  const isRenewed = hostFiles && addon.certificates?.some((certificate) => !certificateState(context, host, certificate).current);
  const usesId = Object.values(hostFiles ?? {}).some(({ from }) => from === 'document:cluster-id');
  const isBefore = (other: Addon): boolean =>
    other !== addon && (other.essential === true || addon.dependsOn?.includes(other.name) === true);
  return {
    ...step,
    ...(isRenewed && inventoryOf(context, set).digest !== '' ? { drift: true } : {}),
    ...(addon.essential ? {} : { concerns: concernOf(addon.name) }),
    needs: [apiStep(host), ...(usesId ? [identityStep(host)] : []), ...files],
    after: [...builtInSteps(context, isBefore), ...(firstNodes ? podPrerequisites(context, firstNodes, addon.images ?? []) : [])],
  };
}

function pruneSteps(context: Context): Desired[] {
  return prunings(context).flatMap((planned) => {
    const { name, addon: addonName, source } = planned.inventory;
    const addon = catalog.find((one) => one.name === addonName);
    const host = hostFor(context, addon);
    if (source !== 'built-in' || host === undefined) return [];
    const files = (addon?.certificates ?? []).flatMap(({ certificatePath, keyPath }) => [certificatePath, keyPath]);
    const undoes = [...(addon ? recordedOf(context, host, addonComponents.get(addon)!) : []), addonStep(host, name)];
    const steps = pruneStep(planned, { id: addonStep(host, `prune-${name}`), host, files, undoes });
    return steps.map((step) => ({ ...step, needs: [apiStep(host)], after: [addonStep(host, name)] }));
  });
}

/**
 * What a template with pods waits for: the first nodes of a new cluster, and its images on these and on all registered nodes. A pod that
 * calls the API before its node has kube-proxy would wait half a minute for a response.
 */
function podPrerequisites(context: Context, firstNodes: readonly string[], images: readonly string[]): StepId[] {
  const registered = registeredNodes(context);
  const awaited = (registered?.size ?? 0) < firstNodes.length ? firstNodes : [];
  const places = plannedHosts(context).filter((host) => isNode(host) && (awaited.includes(host.name) || registered?.has(host.name)));
  // Waiting for a running kube-proxy would mean waiting for its rolling update.
  const proxies = places.filter((host) => awaited.includes(host.name) && !hasUnit(context, host, PROXY_UNIT));
  return [
    ...awaited.map((name) => kubeletUpStep({ name })),
    ...proxies.map((host) => unitStep(host, kubeProxy)),
    ...awaitedImages(context, places, images),
  ];
}

function apiReadyStep(context: Context, host: Host, work: readonly Desired[]): Desired {
  const { cluster } = context;
  const runs = serves(context, host, API_SERVER_UNIT);
  const isSilent = runs && nodesFrom(stateOf(context, host)) === undefined;
  // An API server that fails in a rolling update is reported once, by its gate.
  const gate = runs ? [healthyStep(host, kubeApiserver)] : [];
  return {
    id: apiStep(host),
    host: host.name,
    summary: 'wait until the API server is ready',
    action: {
      kind: 'wait',
      // The unit becomes active once the API server is ready (kube-apiserver.service.hbs), and stays active if it stops responding.
      condition: `s=$(systemctl is-active kube-apiserver) || { echo "kube-apiserver is $s"; exit 1; }${isSilent ? `\n${API_READY}` : ''}`,
      timeoutSeconds: cluster.rollout.timeoutSeconds,
      units: ['etcd.service', API_SERVER_UNIT],
      // An API server waits 20 s for etcd before it exits, and neither unit waits for anything else.
      restarts: 12,
      followsStarts: true,
    },
    lane: 'api',
    needs: [unitStep(host, kubeApiserver)],
    after: [expiredRestartStep(host, 'servers'), ...gate],
    onlyIfAny: [
      ...work.filter((step) => step.lane === 'api').map(({ id }) => id),
      ...controlPlanes(cluster).flatMap((each) => [unitStep(each, kubeApiserver), expiredRestartStep(each, 'servers')]),
    ],
  };
}
