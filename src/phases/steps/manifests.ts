import { parseAllDocuments } from 'yaml';
import { sha256Of } from '../../base/digest.ts';
import { oncePerText } from '../../base/once.ts';
import { quote, sh, type Shell } from '../../base/quote.ts';
import { KUBECTL } from '../../components/topology.ts';
import type { WrittenObject } from '../../config/manifests.ts';
import type { ScriptAction } from '../../engine/step.ts';
import { OBJECTS_PROBE, OUR_KINDS } from '../../view/objects.ts';

/**
 * Shell text that runs a command until it succeeds, for this many seconds at least; then fails with the command's last words. Words that match
 * one of the patterns (of `case`, in quotes where they have spaces) end it at once.
 */
export function untilDone(command: Shell, seconds: number, hopeless: readonly string[] = []): string {
  const giveUp =
    hopeless.length === 0
      ? ''
      : `\n  case $s_said in ${hopeless.map((pattern) => pattern.replace(/[^*]+/g, (words) => quote(words))).join(' | ')}) printf '%s\\n' "$s_said"; exit 1 ;; esac`;
  return `s_end=$(( $(cut -d. -f1 /proc/uptime) + ${seconds} ))
until s_said=$(${command} 2>&1); do${giveUp}
  [ "$(cut -d. -f1 /proc/uptime)" -lt "$s_end" ] || { printf '%s\\n' "$s_said"; exit 1; }
  sleep 0.5
done`;
}

/** Has deployments of kube-system start anew, one pod after the other. `which` are their names, or a selector. */
const restart = (which: Shell): Shell => `s_restart() { ${KUBECTL} -n kube-system rollout restart deployment ${which}; }
${untilDone('s_restart', 60)}`;

/** Has our own deployments start anew: for what they know of before, and do not ask again, or not soon. */
export const RESTART_OWN: Shell = restart('-l app.kubernetes.io/managed-by=slipway');

/** Of a manifest of ours. The user's are read by parseManifests. */
export const objectsIn = oncePerText((text): readonly WrittenObject[] =>
  parseAllDocuments(text)
    .map((document) => document.toJS() as Partial<WrittenObject> | null)
    .filter((object): object is WrittenObject => object?.metadata !== undefined),
);

/** The beginning of a command that makes objects what they should be, whoever else has changed them. */
export const serverSideApply = (manager: string): string =>
  `${KUBECTL} apply --server-side --force-conflicts --field-manager=${quote(manager)}`;

/** The same for a manifest of ours. The API server refuses unknown fields by itself; kubectl would first have it make the schemas of all, and read them. */
const applyOwn = (name: string): string => `${serverSideApply(`slipway-${name}`)} --validate=false`;

/** What the cluster remembers of a manifest that was applied: see applyManifest. */
export const manifestDigest = (text: string, filledIn = ''): string => sha256Of(text + filledIn);

/** The ConfigMap that has the digests; everybody who applies it says only what is his. */
const record = (data?: Readonly<Record<string, string>>): string => {
  const metadata = { name: 'slipway', namespace: 'kube-system', labels: { 'app.kubernetes.io/managed-by': 'slipway' } };
  return JSON.stringify({ apiVersion: 'v1', kind: 'ConfigMap', metadata, data });
};

/**
 * Applies a manifest by server-side apply, and records its digest in the cluster so that it is applied again only when it changed. With
 * `filledIn`, the host's shell fills in what stands in $(...), and that is what the digest is of.
 */
export function applyManifest(name: string, text: string, filledIn?: string): ScriptAction {
  const digest = manifestDigest(text, filledIn);
  const end = `SLIPWAY_${digest.slice(0, 16)}`;
  return {
    kind: 'script',
    // A new API server makes its own namespaces and roles in its first second.
    script: `s_apply() {
${applyOwn(name)} -f - <<${filledIn === undefined ? `'${end}'` : end}
${text}
---
${record({ [name]: digest })}
${end}
}
${untilDone('s_apply', 60)}`,
    done: {
      probe: OBJECTS_PROBE.name,
      lines: [
        `applied ${name} ${digest}`,
        ...objectsIn(text).map(({ kind, metadata }) => `${kind}/${metadata.namespace ?? ''}/${metadata.name}`),
      ],
      stamp: 'applied',
    },
  };
}

/** An action that applies the manifest `text`, and then gives the deployments in it new pods. */
export function withNewPods(action: ScriptAction, text: string): ScriptAction {
  const names = objectsIn(text).flatMap(({ kind, metadata }) => (kind === 'Deployment' ? [metadata.name] : []));
  return names.length === 0 ? action : { ...action, script: `${action.script}\n${restart(sh`${names}`)}` };
}

/** Prints what applying a manifest would change. The host's kubectl may find no diff(1): then it prints nothing. */
export const previewManifest = (name: string, text: string): string =>
  `KUBECTL_EXTERNAL_DIFF='diff -U1 -N' timeout 20 ${serverSideApply(`slipway-${name}`).replace(' apply ', ' diff ')} --request-timeout=5s -f - <<'SLIPWAY_END'
${text}
SLIPWAY_END`;

export interface ServiceRemoval {
  /** The label app.kubernetes.io/name of what is deleted. */
  service: string;
  /** The names under which it was applied. */
  manifests: readonly string[];
  /** Files of the host that go with it. */
  files: readonly string[];
}

/** The inverse of applyManifest: what an older version of a manifest had is deleted too. */
export function removeService({ service, manifests, files }: ServiceRemoval): ScriptAction {
  // Applied by the same field manager without the digest, the record loses it.
  const forget = manifests.map(
    (name) => `${applyOwn(name)} -f - <<'SLIPWAY_END' || return
${record()}
SLIPWAY_END
`,
  );
  return {
    kind: 'script',
    script: `s_remove() {
${KUBECTL} delete ${OUR_KINDS},secrets -A -l app.kubernetes.io/managed-by=slipway,app.kubernetes.io/name=${quote(service)} --ignore-not-found --wait=false || return
rm -f ${files.map(quote).join(' ')}
${forget.join('')}}
${untilDone('s_remove', 60)}`,
  };
}
