import * as z from 'zod';
import { parseJson } from '../base/json.ts';
import { once } from '../base/once.ts';
import { scriptOf } from '../base/scripts.ts';
import { KUBECTL } from '../components/topology.ts';
import type { HostState } from '../engine/state.ts';

/** Of what is in the cluster itself. */
export const OUR_KINDS =
  'serviceaccounts,configmaps,services,deployments,daemonsets,poddisruptionbudgets,clusterroles,clusterrolebindings,roles,rolebindings,apiservices,validatingadmissionpolicies,validatingadmissionpolicybindings';

/** The ConfigMap in kube-system that remembers what of spec.addons.manifests was applied. */
export const MANIFESTS_RECORD = 'slipway-manifests';

/** What the probe prints when objects are there that the API server cannot decrypt. */
const UNREADABLE = 'unreadable';

const JSON_TEMPLATE = `{{define "json"}}{{"{"}}{{$comma := ""}}{{range $k, $v := .}}{{$comma}}{{printf "%q" $k}}:{{template "json" $v}}{{$comma = ","}}{{end}}{{"}"}}{{end}}`;

/** One line of JSON for everybody who has set fields of an object by itself, not its status: see Owner. */
const OWNERS = `{{range .metadata.managedFields}}{{$sub := or (index . "subresource") ""}}{{if ne $sub "status"}}owner {"manager":{{printf "%q" .manager}},"subresource":{{printf "%q" $sub}},"object":{{printf "%q" $object}},"fields":{{template "json" .fieldsV1}}}{{"\\n"}}{{end}}{{end}}`;

/** What the ConfigMaps hold is quoted: whoever may write them has no other lines to say. */
const OBJECTS = `${JSON_TEMPLATE}{{range .items}}{{$object := printf "%s/%s/%s" .kind (or (index .metadata "namespace") "") .metadata.name}}{{$object}}{{"\\n"}}${OWNERS}{{if and (eq .kind "ConfigMap") (eq .metadata.name "slipway")}}{{range $k, $v := .data}}applied {{$k}} {{printf "%q" $v}}{{"\\n"}}{{end}}{{end}}{{if and (eq .kind "ConfigMap") (eq .metadata.name "${MANIFESTS_RECORD}")}}{{with .data}}manifests {{printf "%q" .digest}}{{"\\n"}}recorded {{printf "%q" .objects}}{{"\\n"}}{{end}}{{end}}{{end}}`;

/** Whether the object in the template's dot was made by applying the user's own manifests: nobody writes that who may not write the object itself. */
export const IF_MADE = `{{$made := false}}{{range .metadata.managedFields}}{{if and (eq .manager "${MANIFESTS_RECORD}") (eq .operation "Apply")}}{{$made = true}}{{end}}{{end}}{{if $made}}`;

/** The annotation with the digests of an object's fields as they were last applied, and the length of each digest. */
export const FIELD_DIGESTS = 'slipway.dev/field-digests';
export const DIGEST_LENGTH = 6;

/** Sets $shared: whether a manager other than Slipway owns fields outside the status. */
const SHARED = `{{$shared := false}}{{range .metadata.managedFields}}{{if and (ne (printf "%.8s" .manager) "slipway-") (ne (or (index . "subresource") "") "status")}}{{$shared = true}}{{end}}{{end}}`;

/** Only shared objects need the digest of each field. For the others the first one, of the whole object, is enough. */
const DIGESTS = `{{with .metadata.annotations}}{{with index . "${FIELD_DIGESTS}"}}digests {{if $shared}}{{urlquery .}}{{else}}{{urlquery . | printf "%.${DIGEST_LENGTH}s"}}{{end}} {{$line}}{{"\\n"}}{{end}}{{end}}`;

const DELETES_CLAIMS = `{{if and (eq .apiVersion "apps/v1") (eq .kind "StatefulSet")}}{{with .spec.persistentVolumeClaimRetentionPolicy}}{{if eq (or .whenDeleted "") "Delete"}}deletes-claims {{$line}}{{"\\n"}}{{end}}{{end}}{{end}}`;

const USER_OBJECTS = `${JSON_TEMPLATE}{{range .items}}{{$object := printf "%s/%s/%s" .kind (or (index .metadata "namespace") "") .metadata.name}}{{$line := printf "object %s %s %s/%s" .apiVersion .kind (or (index .metadata "namespace") "") .metadata.name}}{{$line}}{{"\\n"}}{{if not (index .metadata "namespace")}}unscoped {{.apiVersion}} {{.kind}}{{"\\n"}}{{end}}${IF_MADE}made {{$line}}{{"\\n"}}{{end}}${DELETES_CLAIMS}${SHARED}${DIGESTS}{{if $shared}}${OWNERS}{{end}}{{end}}`;

/**
 * Prints what of ours is in the cluster: `Kind/namespace/name` of every object with our label, who has set its fields (but for Secrets), and `applied NAME DIGEST` for every
 * manifest as it was last applied. Of the user's own manifests: `manifests DIGEST`, every object that was applied as one line of JSON, and
 * `object VERSION KIND NAMESPACE/NAME` (without the namespace `default`) for each of them that is there, again with `made` before it where we have made it.
 * The same line follows `deletes-claims` for a StatefulSet whose claims are deleted with it, and `digests VALUE` for an object with FIELD_DIGESTS. The owners
 * of an object's fields are printed unless Slipway is the only one.
 */
export const OBJECTS_PROBE = {
  name: 'objects',
  script: scriptOf('view/objects', { KUBECTL, KINDS: OUR_KINDS, OURS: OBJECTS, THEIRS: USER_OBJECTS, UNREADABLE }),
};

type Fields = { [field: string]: Fields };
const fields: z.ZodType<Fields> = z.lazy(() => z.record(z.string(), fields));

const ownerSchema = z.object({
  manager: z.string(),
  subresource: z.string(),
  /** `Kind/namespace/name` */
  object: z.string(),
  fields,
});

/** Who the API server says has set which fields of an object (metadata.managedFields). */
export type Owner = z.output<typeof ownerSchema>;
/** Those fields, as the API server writes them: `f:NAME` of a key, `k:{...}` and `v:...` of entries of lists. */
export type OwnedFields = Fields;

/** What of ours is in the cluster, as a control plane tells it. */
export interface AppliedObjects {
  /** Objects are there that the API server cannot decrypt. */
  unreadable: boolean;
  /** Digest of each manifest as it was last applied, by its name. */
  applied: ReadonlyMap<string, string>;
  owners: readonly Owner[];
  /** Digest of the user's own manifests, where all of them were applied. */
  manifests: string | undefined;
  /** Of the user's own manifests: every object that was applied, as one line of JSON each. Whoever may write the record may write anything there. */
  recorded: readonly string[];
  /** Of those, as `VERSION KIND NAMESPACE/NAME` without the namespace `default`, what is there. */
  present: ReadonlySet<string>;
  /** Of those, what was made by applying them. */
  made: ReadonlySet<string>;
  /** Of those, the StatefulSets whose PersistentVolumeClaims are deleted with them. */
  deletingClaims: ReadonlySet<string>;
  /** Of those, the annotation FIELD_DIGESTS. */
  fieldDigests: ReadonlyMap<string, string>;
  /** Of their kinds, those that belong to no namespace. */
  unscoped: readonly { apiVersion: string; kind: string }[];
}

/** The inverse of the probe; a line of another form counts as not there. */
export const appliedObjects = once(({ probes }: Pick<HostState, 'probes'>): AppliedObjects => {
  const lines = (probes[OBJECTS_PROBE.name] ?? '').split('\n');
  const after = (word: string): string[] => lines.flatMap((line) => (line.startsWith(`${word} `) ? [line.slice(word.length + 1)] : []));
  return {
    unreadable: lines.includes(UNREADABLE),
    applied: new Map(after('applied').map((line) => line.split(' ') as [string, string])),
    owners: after('owner').flatMap((line) => parseJson(line, ownerSchema) ?? []),
    manifests: after('manifests')[0],
    recorded: lines.filter((line) => line.startsWith('{')),
    present: new Set(after('object')),
    made: new Set(after('made object')),
    deletingClaims: new Set(after('deletes-claims object')),
    fieldDigests: new Map(after('digests').map((line) => line.split(' object ', 2).reverse() as [string, string])),
    unscoped: after('unscoped')
      .map((line) => line.split(' '))
      .map(([apiVersion = '', kind = '']) => ({ apiVersion, kind })),
  };
});
