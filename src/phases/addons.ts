import type { ManifestSpec } from '../components/component.ts';
import { coredns } from '../components/coredns.ts';
import { declarations, unwanted, type Declared } from '../components/declare.ts';
import { API_SERVER_UNIT, kubeApiserver } from '../components/kube-apiserver.ts';
import { kubeProxy, PROXY_UNIT } from '../components/kube-proxy.ts';
import { metricsServer } from '../components/metrics-server.ts';
import { controlPlanes, isControlPlane, isNode } from '../components/topology.ts';
import type { Host } from '../config/cluster.ts';
import type { Phase } from '../engine/phase.ts';
import { wantedDigest } from '../engine/plan.ts';
import { OPERATOR, type Desired, type StepId } from '../engine/step.ts';
import type { CertificateSpec } from '../pki/types.ts';
import { nodesFrom, registeredNodes } from '../view/nodes.ts';
import { appliedObjects } from '../view/objects.ts';
import { oncePerContext, plannedHosts, stateOf, type Context } from './context/context.ts';
import { API_READY, hasUnit, serves } from './rollout/turn.ts';
import { dropUnreadable } from './foreign/objects.ts';
import { afterCanary } from './steps/canary.ts';
import { recordedOf } from './steps/drift.ts';
import { installOn, stepsOf } from './steps/install.ts';
import { certificateState, referenceState } from './issue-certificates.ts';
import { applyManifest, manifestDigest, objectsIn, previewManifest, removeService, withNewPods } from './steps/manifests.ts';
import { observerOf } from './nodes.ts';
import { awaitedImages } from './runtime.ts';
import { changedBy, editsOf, editText } from './steps/ownership.ts';
import { addonStep, apiStep, identityStep, kubeletUpStep, revivedStep, servesStep, unitStep } from './steps/step-ids.ts';

export const addons: Phase<Context> = {
  id: 'addons',
  title: 'Cluster services',
  summary: 'Applies the components’ in-cluster objects: RBAC, CoreDNS, metrics-server.',
  plan(context) {
    const observer = observerOf(context);
    if (!observer) return [];
    const applied = inCluster(context);
    const configMaps = applied.flatMap(({ declaration: { manifests = [] } }) =>
      manifests.flatMap(({ template, data }) => objectsIn(context.render(template, data)).filter(({ kind }) => kind === 'ConfigMap')),
    );
    const unreadable = dropUnreadable(context, observer, configMaps);
    const work = [...unreadable, ...applied.flatMap((one) => application(context, one)), ...withdrawals(context)];
    const hosts = controlPlanes(context.cluster).filter(({ name }) => name === observer.name || work.some(({ host }) => host === name));
    return [...hosts.map((host) => onceReady(context, host, work)), ...work];
  },
};

/** The steps that apply what is in the cluster itself: what the user's own manifests may need. */
export const addonSteps = (context: Context): StepId[] =>
  inCluster(context).flatMap(({ host, declaration }) => (declaration.manifests ?? []).map(({ name }) => addonStep(host, name)));

/** The same context for a verb that leaves cluster services alone: without those that the cluster file has, and no apply has brought yet. */
export function keepingAddons(context: Context): Context {
  const { cluster } = context;
  const applied = controlPlanes(cluster).flatMap((host) => [...appliedObjects(stateOf(context, host)).applied.keys()]);
  // Every cluster has some: nobody has told.
  if (applied.length === 0) return context;
  const kept = {
    coredns: applied.includes(coredns.name) && cluster.addons.coredns,
    metricsServer: applied.includes(metricsServer.name) && cluster.addons.metricsServer,
  };
  return { ...context, cluster: { ...cluster, addons: { ...cluster.addons, ...kept } } };
}

type OnHost = Declared & { host: Host };

/** What components declare for the cluster, each through one control plane: the observer, or one that has files for it. */
const inCluster = oncePerContext((context): OnHost[] => {
  const observer = observerOf(context);
  const hosts = plannedHosts(context).filter((host) => isControlPlane(host) && host !== observer);
  const found = new Map<string, OnHost>();
  for (const host of observer ? [observer, ...hosts] : [])
    for (const declared of declarations(context, host))
      if (declared.declaration.manifests && !found.has(declared.component.name)) found.set(declared.component.name, { host, ...declared });
  return [...found.values()];
});

function application(context: Context, { host, component, declaration }: OnHost): Desired[] {
  const files = stepsOf(installOn(context, host, component));
  return [
    ...files,
    ...declaration.manifests!.map((spec): Desired => {
      const { name, summary, template, data, filledFrom, firstNodes } = spec;
      const text = context.render(template, data);
      const filledIn = filledFrom && sourcesOf(context, host, filledFrom);
      const found = appliedObjects(stateOf(context, host));
      // What is otherwise now somebody has changed since.
      const unchanged = found.applied.get(name) === manifestDigest(text, filledIn);
      const edits = editsOf(found, { objects: objectsIn(text), unchanged });
      const applying = applyManifest(name, text, filledIn);
      const action = found.applied.has(name) && !unchanged ? afterCanary(applying, text) : applying;
      // Pods that have read an edit would read what is put back minutes later, or never.
      const misread = edits.some(({ kind }) => kind === 'ConfigMap');
      return {
        id: addonStep(host, name),
        host: host.name,
        summary: edits.length === 0 ? summary : `${summary} again, overwriting external changes: ${editText(edits)}`,
        action: misread ? withNewPods(action, text) : action,
        ...(edits.length === 0 ? {} : { found: changedBy(edits) }),
        ...(unchanged ? { drift: true } : {}),
        ...(found.applied.has(name) && !filledFrom ? { preview: previewManifest(name, text) } : {}),
        // Another certificate is no other wish, nor are new pods.
        wanted: wantedDigest({ action: applyManifest(name, text) }),
        lane: 'api',
        needs: [apiStep(host), ...(filledFrom?.includes('document:cluster-id') ? [identityStep(host)] : []), ...files.map(({ id }) => id)],
        after: firstNodes ? placesForPods(context, firstNodes, component.images ?? []) : [],
      };
    }),
  ];
}

/**
 * What a manifest with pods waits for: the nodes that a new cluster is to have first, and its images on those and on all that take pods already. A pod that
 * calls the API before its node has kube-proxy gets no answer, and waits for that for half a minute.
 */
function placesForPods(context: Context, firstNodes: readonly string[], images: readonly string[]): StepId[] {
  const registered = registeredNodes(context);
  const awaited = (registered?.size ?? 0) < firstNodes.length ? firstNodes : [];
  const places = plannedHosts(context).filter((host) => isNode(host) && (awaited.includes(host.name) || registered?.has(host.name)));
  // Of one that is there already, it would be the turn that is waited for.
  const proxies = places.filter((host) => awaited.includes(host.name) && !hasUnit(context, host, PROXY_UNIT));
  return [
    ...awaited.map((name) => kubeletUpStep({ name })),
    ...proxies.map((host) => unitStep(host, kubeProxy)),
    ...awaitedImages(context, places, images),
  ];
}

/** What the host's files are made of: another one means that the manifest must be applied again. */
function sourcesOf(context: Context, host: Host, sources: NonNullable<ManifestSpec['filledFrom']>): string {
  return sources
    .map((source) => {
      if (typeof source === 'object')
        return `certificate ${certificateState(context, host, source).generation}${whose(context, host, source)}`;
      const [kind, name] = source.split(':') as [string, string];
      const { generation } = referenceState(context, source);
      return kind === 'document' ? `${name.replace('-', ' ')}${generation === 1 ? '' : ` ${generation}`}` : `${kind} ${generation}`;
    })
    .join(', ');
}

/** Each host counts its certificates from one. While no other has had this one, the number says enough, and is what clusters have recorded. */
function whose({ inventory }: Context, host: Host, { name }: CertificateSpec): string {
  const hasMoved = Object.keys(inventory.certificates).some(
    (key) => key.endsWith(`/${name}`) && key !== `${host.name}/${name}` && !key.startsWith(`${OPERATOR}/`),
  );
  return hasMoved ? ` of ${host.name}` : '';
}

/** What the cluster file wants no more, where a control plane that was read knows that it was applied. */
function withdrawals(context: Context): Desired[] {
  const host = controlPlanes(context.cluster)[0]!;
  if (!plannedHosts(context).includes(host)) return [];
  return unwanted(context, host).flatMap(({ component, declaration: { manifests = [], certificates = [] } }): Desired[] => {
    const { name } = component;
    const names = manifests.map((manifest) => manifest.name);
    if (!names.some((each) => appliedObjects(stateOf(context, host)).applied.has(each))) return [];
    return [
      {
        id: addonStep(host, name),
        host: host.name,
        summary: `remove ${name}`,
        action: removeService({
          service: name,
          manifests: names,
          files: certificates.flatMap(({ certificatePath, keyPath }) => [certificatePath, keyPath]),
        }),
        undoes: [...recordedOf(context, host, component), ...names.map((each) => addonStep(host, each))],
        lane: 'api',
        needs: [apiStep(host)],
      },
    ];
  });
}

function onceReady(context: Context, host: Host, work: readonly Desired[]): Desired {
  const { cluster } = context;
  const runs = serves(context, host, API_SERVER_UNIT);
  const isSilent = runs && nodesFrom(stateOf(context, host)) === undefined;
  // One that fails in its turn is told of once, by its gate.
  const gate = runs ? [servesStep(host, kubeApiserver)] : [];
  return {
    id: apiStep(host),
    host: host.name,
    summary: 'wait until the API server is ready',
    action: {
      kind: 'wait',
      // The unit becomes active when the API server is ready: it has asked by itself (kube-apiserver.service.hbs). It stays so whatever happens then.
      condition: `s=$(systemctl is-active kube-apiserver) || { echo "kube-apiserver is $s"; exit 1; }${isSilent ? `\n${API_READY}` : ''}`,
      timeoutSeconds: cluster.rollout.timeoutSeconds,
      units: ['etcd.service', API_SERVER_UNIT],
      // Neither waits for anything else that may not be there yet: an API server waits 20 s for its etcd before it ends.
      restarts: 12,
      followsStarts: true,
    },
    lane: 'api',
    needs: [unitStep(host, kubeApiserver)],
    after: [revivedStep(host, 'servers'), ...gate],
    onlyIfAny: [
      ...work.filter((step) => step.lane === 'api').map(({ id }) => id),
      ...controlPlanes(cluster).flatMap((each) => [unitStep(each, kubeApiserver), revivedStep(each, 'servers')]),
    ],
  };
}
