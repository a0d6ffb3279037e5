import { sha256Of } from '../base/digest.ts';
import type { Shell } from '../base/quote.ts';
import { scriptOf } from '../base/scripts.ts';
import { count } from '../base/words.ts';
import { nameOf, type ManifestObject, type Manifests } from '../config/manifests.ts';
import { KUBECTL } from '../components/topology.ts';
import type { Host } from '../config/cluster.ts';
import type { Phase } from '../engine/phase.ts';
import { digestOfWish } from '../engine/plan.ts';
import { RUN } from '../engine/state.ts';
import { deleting, stepId, type Desired, type StepId } from '../engine/step.ts';
import { appliedObjects, IF_MADE, MANIFESTS_RECORD, OBJECTS_PROBE, type AppliedObjects } from '../view/objects.ts';
import { addonSteps } from './addons.ts';
import { oncePerContext, stateOf, type Context } from './context/context.ts';
import { dataIn } from './manifests/data.ts';
import { DIGESTS_MANAGER } from './manifests/field-digests.ts';
import { beforeOperators, pruningOf, type Pruning } from './manifests/pruning.ts';
import { keptBy, presence, stub } from './manifests/record.ts';
import { submissionOf, type Submission } from './manifests/submission.ts';
import { serverSideApply, untilDone } from './steps/manifests.ts';
import { observerOf } from './nodes.ts';
import { editText } from './steps/ownership.ts';

/** The reference by which a step asks for the text of the manifests, which may hold secrets. */
export const MANIFESTS_TEXT = 'manifests:text';

/** The files compared with the cluster. */
interface Comparison {
  manifests: Manifests;
  digest: string;
  observer: Host;
  found: AppliedObjects;
  submission: Submission;
  pruning: Pruning;
}

/** Undefined when the files were not read, or no control plane is part of the run. */
export const compareManifests = oncePerContext((context): Comparison | undefined => {
  const { manifests, deleteData = false } = context;
  const observer = observerOf(context);
  if (manifests === undefined || !observer) return undefined;
  const found = appliedObjects(stateOf(context, observer));
  const [submission, pruning] = [submissionOf(manifests, found), pruningOf(manifests, found, { deleteData })];
  return { manifests, digest: sha256Of(manifests.text), observer, found, submission, pruning };
});

/** The bytes that MANIFESTS_TEXT refers to. */
export function manifestsInput(context: Context): Buffer {
  const { objects, digests } = compareManifests(context)!.submission;
  return Buffer.from(objects + digests);
}

/** Last: what is applied here may need nodes to run on. */
export const userManifests: Phase<Context> = {
  id: 'user-manifests',
  title: 'Your manifests',
  summary:
    'Applies spec.addons.manifests and prunes objects that are no longer in these files; objects with user data only with --delete-data.',
  plan(context) {
    const compared = compareManifests(context);
    if (compared === undefined) return [];
    return [
      ...(compared.manifests.objects.length > 0 ? [applyStep(context, compared)] : []),
      ...(compared.pruning.isDue ? [pruneStep(compared)] : []),
    ];
  },
};

const applyId = (observer: Host): StepId => stepId(observer.name, 'user-manifests', 'apply');

function applyStep(context: Context, compared: Comparison): Desired {
  const { manifests, digest, observer, found, submission } = compared;
  const { overwritten, preserved } = submission;
  const asKept = keptBy(found);
  return {
    id: applyId(observer),
    host: observer.name,
    summary: [
      `apply ${manifests.objects.length === 1 ? 'the object' : `${manifests.objects.length} objects`} of spec.addons.manifests`,
      ...(overwritten.length > 0 ? [`overwriting external changes: ${editText(overwritten)}`] : []),
      ...(preserved.length > 0 ? [`except fields that other controllers own: ${editText(preserved)}`] : []),
    ].join(', '),
    action: {
      kind: 'script',
      script: applyScript(compared),
      stdin: [MANIFESTS_TEXT],
      done: {
        probe: OBJECTS_PROBE.name,
        lines: [`manifests ${digest}`, ...manifests.lasting.map((object) => `object ${presence(asKept(object))}`)],
        stamp: 'manifests',
      },
    },
    // The script also depends on the state of the cluster, which is no part of what the files ask for.
    wanted: digestOfWish(digest),
    // The cluster knows it whichever control plane has applied them.
    ...(found.manifests === digest ? { drift: true } : {}),
    // What the user's own may need.
    after: addonSteps(context),
  };
}

function pruneStep({ manifests, digest, observer, found, pruning }: Comparison): Desired {
  const { deleted, needed, unmanaged } = pruning;
  const names = (objects: readonly ManifestObject[]): string => objects.map(nameOf).join(', ');
  const described = (object: ManifestObject): string => [nameOf(object), dataIn(object, found) ?? []].flat().join(', ');
  const parts = [
    ...(deleted.length > 0 ? [`delete ${count(deleted.length, 'object')} no longer in spec.addons.manifests`] : []),
    ...(needed.length > 0 ? [`keep but stop tracking objects that left spec.addons.manifests and are still needed: ${names(needed)}`] : []),
    ...(unmanaged.length > 0 ? [`leave what is not of spec.addons.manifests, though it is listed there: ${names(unmanaged)}`] : []),
  ];
  return {
    id: stepId(observer.name, 'user-manifests', 'prune'),
    host: observer.name,
    summary: parts.join('; ') || 'update the record of applied objects',
    action: { kind: 'script', script: pruneScript(digest, pruning) },
    ...deleting(deleted.map((object) => ({ what: described(object) }))),
    drift: false,
    ...(manifests.objects.length === 0 ? { undoes: [applyId(observer)] } : {}),
  };
}

const begin = (): Shell => scriptOf('phases/user-manifests', { RECORD: MANIFESTS_RECORD, APPLY: serverSideApply(MANIFESTS_RECORD), RUN });

/** What a missing kind or namespace makes fail comes right when the rest was applied; what the API server calls wrong stays wrong. */
function applyScript({ manifests: { objects, lasting }, digest, submission }: Comparison): Shell {
  const bytes = Buffer.byteLength(submission.objects);
  const apply = scriptOf('phases/apply-user-manifests', {
    ...{ KUBECTL, RECORD: MANIFESTS_RECORD, APPLY: serverSideApply(MANIFESTS_RECORD), ANNOTATE: serverSideApply(DIGESTS_MANAGER) },
    ...{ BYTES: bytes + Buffer.byteLength(submission.digests), OBJECT_BYTES: bytes },
    ...{ WANTED: objects.map(stub).join('\n'), LASTING: lasting.map(stub).join('\n'), DIGEST: digest },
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

function pruneScript(digest: string, { deleted, record }: Pruning): Shell {
  const prune = scriptOf('phases/prune-user-manifests', {
    ...{ KUBECTL, RECORD: MANIFESTS_RECORD, LIVE: STUBS },
    ...{
      FIRST: beforeOperators(deleted).map(stub).join('\n'),
      LEFT: deleted.map(stub).join('\n'),
      WANTED: record.join('\n'),
      DIGEST: digest,
    },
  });
  return begin() + prune + untilDone('s_prune', 60);
}

const STUBS = `{{range .items}}{{$ours := false}}{{with .metadata.labels}}{{$ours = eq (or (index . "app.kubernetes.io/managed-by") "") "slipway"}}{{end}}{{if not $ours}}${IF_MADE}{{.metadata.uid}} {"apiVersion":"{{.apiVersion}}","kind":"{{.kind}}","metadata":{ {{- with .metadata.namespace}}"namespace":"{{.}}",{{end}}"name":"{{.metadata.name}}"}}{{"\\n"}}{{end}}{{end}}{{end}}`;
