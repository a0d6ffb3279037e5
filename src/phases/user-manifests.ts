import * as z from 'zod';
import { sha256Of } from '../base/digest.ts';
import type { Shell } from '../base/quote.ts';
import { scriptOf } from '../base/scripts.ts';
import { valueAt } from '../config/issues.ts';
import { groupOf, identityOf, kindOf, nameOf, type ManifestObject, type Manifests } from '../config/manifests.ts';
import { SYSTEM_NAMESPACES } from '../components/cluster.ts';
import { KUBECTL } from '../components/topology.ts';
import type { Phase } from '../engine/phase.ts';
import { RUN } from '../engine/state.ts';
import { stepId, type Desired } from '../engine/step.ts';
import { appliedObjects, IF_MADE, MANIFESTS_RECORD, OBJECTS_PROBE, type AppliedObjects } from '../view/objects.ts';
import { addonSteps } from './addons.ts';
import { stateOf, type Context } from './context/context.ts';
import { serverSideApply, untilDone } from './steps/manifests.ts';
import { observerOf } from './nodes.ts';
import { editsOf, editText } from './steps/ownership.ts';

/** The reference by which a step asks for the text of the manifests, which may hold secrets. */
export const MANIFESTS_TEXT = 'manifests:text';

/** Last: what is applied here may need nodes to run on. */
export const userManifests: Phase<Context> = {
  id: 'user-manifests',
  title: 'Your manifests',
  summary: 'Applies what spec.addons.manifests names, and deletes what left these files.',
  plan(context) {
    const { manifests } = context;
    const observer = observerOf(context);
    if (manifests === undefined || !observer) return [];
    const found = appliedObjects(stateOf(context, observer));
    const digest = sha256Of(manifests.text);
    const wanted = manifests.objects.map(stub);
    const asKept = keptBy(found);
    const edits = editsOf(found, { objects: manifests.written, unchanged: false }).filter(({ managers }) =>
      managers.some((manager) => manager.startsWith('kubectl')),
    );
    const apply: Desired = {
      id: stepId(observer.name, 'user-manifests', 'apply'),
      host: observer.name,
      summary: `apply ${count(wanted.length)} of spec.addons.manifests${edits.length === 0 ? '' : `, over what somebody changed: ${editText(edits)}`}`,
      action: {
        kind: 'script',
        script: applyScript({ digest, wanted }, manifests),
        stdin: [MANIFESTS_TEXT],
        done: {
          probe: OBJECTS_PROBE.name,
          lines: [`manifests ${digest}`, ...manifests.lasting.map((object) => `object ${presence(asKept(object))}`)],
          stamp: 'manifests',
        },
      },
      // The cluster knows it whichever control plane has applied them.
      ...(found.manifests === digest ? { drift: true } : {}),
      // What the user's own may need.
      after: addonSteps(context),
    };
    const stale = found.recorded.filter((line) => !wanted.includes(line));
    const staying = manifests.objects.map(asKept);
    const known = new Set(staying.map(identityOf));
    const isStranger = (object: ManifestObject): boolean => found.present.has(presence(object)) && !found.made.has(presence(object));
    const out = stale
      .flatMap(fromStub)
      .map(asKept)
      .filter((object) => !known.has(identityOf(object)))
      .sort((a, b) => rank(a) - rank(b));
    const [ours, strangers] = [out.filter((object) => !isStranger(object)), out.filter(isStranger)];
    const isNeeded = neededBy({ ...manifests, objects: staying });
    const [left, needed] = [ours.filter((object) => !isNeeded(object)), ours.filter(isNeeded)];
    const names = (objects: readonly ManifestObject[]): string => objects.map(nameOf).join(', ');
    const prune: Desired = {
      id: stepId(observer.name, 'user-manifests', 'prune'),
      host: observer.name,
      summary: [
        ...(left.length > 0 ? [`delete what left spec.addons.manifests: ${names(left)}`] : []),
        ...(needed.length > 0 ? [`keep and forget what left spec.addons.manifests but is still needed: ${names(needed)}`] : []),
        ...(strangers.length > 0 ? [`leave what is not of spec.addons.manifests, though it is listed there: ${names(strangers)}`] : []),
        ...(out.length === 0 ? ['note the versions in which objects are written now'] : []),
      ].join('; '),
      action: { kind: 'script', script: pruneScript({ digest, wanted }, left) },
      drift: false,
      ...(wanted.length === 0 ? { undoes: [apply.id] } : {}),
    };
    return [...(wanted.length > 0 ? [apply] : []), ...(stale.length > 0 ? [prune] : [])];
  },
};

const count = (objects: number): string => (objects === 1 ? 'the object' : `${objects} objects`);

/** Rendered charts write a namespace also into objects that belong to none. The cluster ignores it: with another one, or without, it is the same object. */
function keptBy({ unscoped }: AppliedObjects): (object: ManifestObject) => ManifestObject {
  const kinds = new Set(unscoped.map(kindOf));
  return (object) => (kinds.has(kindOf(object)) ? { apiVersion: object.apiVersion, kind: object.kind, name: object.name } : object);
}

const CRD = 'customresourcedefinition.apiextensions.k8s.io';

/** Whether an object belongs to the cluster itself, or would take along one of these when it is deleted. */
function neededBy({ objects, written }: Manifests): (object: ManifestObject) => boolean {
  const namespaces = new Set([...SYSTEM_NAMESPACES, ...objects.map(({ namespace }) => namespace)]);
  // The name of a definition does not tell its kind: it may be any of the group that the files do not define.
  const defined = new Set(
    written
      .filter(({ kind }) => kind === 'CustomResourceDefinition')
      .map((object) => [valueAt(object, ['spec', 'names', 'kind']), valueAt(object, ['spec', 'group'])].join('.').toLowerCase()),
  );
  const groups = new Set(objects.filter((object) => !defined.has(kindOf(object))).map(({ apiVersion }) => groupOf(apiVersion)));
  return ({ name, ...type }) =>
    kindOf(type) === 'namespace.' ? namespaces.has(name) : kindOf(type) === CRD && groups.has(groupDefinedBy(name));
}

/** What kubectl get and delete take for the object; one line, so that it can be counted and compared. */
function stub({ apiVersion, kind, namespace, name }: ManifestObject): string {
  return JSON.stringify({ apiVersion, kind, metadata: { ...(namespace === undefined ? {} : { namespace }), name } });
}

const stubSchema = z.strictObject({
  apiVersion: z.string().regex(/^([a-z0-9][a-z0-9.-]*\/)?[a-z0-9]+$/),
  kind: z.string().regex(/^[A-Za-z][A-Za-z0-9]*$/),
  metadata: z.strictObject({
    namespace: z
      .string()
      .regex(/^[a-z0-9]([a-z0-9-]*[a-z0-9])?$/)
      .exactOptional(),
    // Some kinds take more than DNS names (system:node), and all of them what can be a part of a path.
    name: z.string().regex(/^[^\s/%\p{C}]{1,253}$/u),
  }),
});

/** Nothing, where it is no object that can have been applied. */
function fromStub(line: string): ManifestObject[] {
  try {
    const { apiVersion, kind, metadata } = stubSchema.parse(JSON.parse(line));
    return [{ apiVersion, kind, ...metadata }];
  } catch {
    return [];
  }
}

/** As the probe prints it. */
function presence({ apiVersion, kind, namespace, name }: ManifestObject): string {
  return `${apiVersion} ${kind} ${namespace === undefined || namespace === 'default' ? '' : namespace}/${name}`;
}

/** What others live in goes last. */
function rank({ kind }: ManifestObject): number {
  return ['Namespace', 'CustomResourceDefinition'].indexOf(kind);
}

/** The name of a CustomResourceDefinition is PLURAL.GROUP. */
const groupDefinedBy = (name: string): string => name.slice(name.indexOf('.') + 1);

/** Custom resources that go with a definition of their group, and so most times with their operator: only that takes its finalizers off them. */
function beforeOperators(left: readonly ManifestObject[]): ManifestObject[] {
  const groups = new Set(left.flatMap((object) => (kindOf(object) === CRD ? groupDefinedBy(object.name) : [])));
  return left.filter(({ apiVersion }) => groups.has(groupOf(apiVersion)));
}

interface Recorded {
  digest: string;
  wanted: readonly string[];
}

const begin = (): Shell => scriptOf('phases/user-manifests', { RECORD: MANIFESTS_RECORD, APPLY: serverSideApply(MANIFESTS_RECORD), RUN });

/** What a missing kind or namespace makes fail comes right when the rest was applied; what the API server calls wrong stays wrong. */
function applyScript({ digest, wanted }: Recorded, { text, lasting }: Manifests): Shell {
  const apply = scriptOf('phases/apply-user-manifests', {
    ...{ KUBECTL, RECORD: MANIFESTS_RECORD, APPLY: serverSideApply(MANIFESTS_RECORD) },
    ...{ BYTES: Buffer.byteLength(text), WANTED: wanted.join('\n'), LASTING: lasting.map(stub).join('\n'), DIGEST: digest },
  });
  return begin() + apply + untilDone('s_apply', 60, WRONG);
}

/** Said by the API server of what no second attempt makes right. */
const WRONG = [
  '* is invalid: *',
  '*unknown field *',
  '*strict decoding error*',
  '*failed to create typed patch object*',
  '*(BadRequest)*',
  '*denied the request*',
  '*violates PodSecurity*',
  '*error parsing *',
  '*error converting *',
];

function pruneScript({ digest, wanted }: Recorded, left: readonly ManifestObject[]): Shell {
  const prune = scriptOf('phases/prune-user-manifests', {
    ...{ KUBECTL, RECORD: MANIFESTS_RECORD, LIVE: STUBS },
    ...{ FIRST: beforeOperators(left).map(stub).join('\n'), LEFT: left.map(stub).join('\n'), WANTED: wanted.join('\n'), DIGEST: digest },
  });
  return begin() + prune + untilDone('s_prune', 60);
}

const STUBS = `{{range .items}}{{$ours := false}}{{with .metadata.labels}}{{$ours = eq (or (index . "app.kubernetes.io/managed-by") "") "slipway"}}{{end}}{{if not $ours}}${IF_MADE}{{.metadata.uid}} {"apiVersion":"{{.apiVersion}}","kind":"{{.kind}}","metadata":{ {{- with .metadata.namespace}}"namespace":"{{.}}",{{end}}"name":"{{.metadata.name}}"}}{{"\\n"}}{{end}}{{end}}{{end}}`;
