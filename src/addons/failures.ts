import { SlipwayError } from '../base/errors.ts';
import { sh } from '../base/quote.ts';
import { andMore, FEW } from '../base/words.ts';
import { nameOf, type ManifestObject } from '../config/manifests.ts';
import type { KubeError } from '../kube/errors.ts';
import type { Change } from './changes.ts';
import { refOf } from './object-set.ts';
import type { Unready } from './readiness.ts';

/** kubectl prints no status reason for most of these. */
const REJECTIONS = [
  ' is invalid',
  'unknown field',
  'failed to create typed patch object',
  '(BadRequest)',
  'denied the request',
  'violates PodSecurity',
];
const IMMUTABLE = ['is immutable', 'are forbidden', 'may not change', 'cannot change roleRef', 'updates to parameters are forbidden'];

/** Whether the objects themselves are wrong. Other failures, such as of a webhook that is still starting, may pass. */
export const isRejection = ({ evidence = '' }: KubeError): boolean => REJECTIONS.some((words) => evidence.includes(words));

const MAX_LINE = 400;

/** `kubectl -n shop delete job migrate` */
const kubectlFor = (verb: string, { kind, namespace, name }: ManifestObject): string =>
  sh`kubectl ${namespace === undefined ? [] : ['-n', namespace]} ${verb} ${kind.toLowerCase()} ${name}`.replaceAll('  ', ' ');

/** ADDON_IMMUTABLE or ADDON_FAILED, for objects that the API server did not accept. */
export function applyFailed(cause: KubeError, changes: readonly Change[], summary: string): SlipwayError {
  const text = cause.evidence ?? '';
  const evidence = text.replace(/^.+/gm, (line) => (line.length > MAX_LINE ? `${line.slice(0, MAX_LINE)}...` : line));
  // The fields of one object follow its name, on the same line or as a list.
  const refusals = text.split(/\n(?!\* )/).filter((refusal) => IMMUTABLE.some((words) => refusal.includes(words)));
  const isRefused = ({ kind, name }: ManifestObject): boolean =>
    refusals.some((refusal) => refusal.includes(kind) && refusal.includes(`"${name}" is invalid`));
  const immutable = changes.flatMap(({ live }) => (live === undefined ? [] : refOf(live))).filter(isRefused);
  if (immutable.length > 0)
    return new SlipwayError(`could not ${summary}: an immutable field of ${andMore(immutable.map(nameOf), FEW)} has changed`, {
      code: 'ADDON_IMMUTABLE',
      category: 'failed',
      evidence,
      hint: `undo the change, give the object a new name, or delete it and apply again: ${kubectlFor('delete', immutable[0]!)}`,
    });
  const hint = text.includes('already')
    ? 'objects that left an add-on are pruned only after it is applied. If one conflicts, delete it with kubectl: slipway plan lists them'
    : 'fix what the API server reports, then run the command again';
  return new SlipwayError(`could not ${summary}`, { code: 'ADDON_FAILED', category: 'failed', evidence, hint });
}

export interface UnreadyObject extends Unready {
  object: ManifestObject;
}

export const unreadyText = ({ object, why }: UnreadyObject): string => `${nameOf(object)}: ${why}`;

/** The next step for an object that is not ready. */
export const unreadyHint = ({ object, failed }: UnreadyObject): string =>
  `${kubectlFor('describe', object)} shows details${failed ? `; to run it again: ${kubectlFor('delete', object)}, then slipway apply` : ''}`;

export const notReady = (
  unready: readonly UnreadyObject[],
  { summary, pods }: { summary: string; pods: readonly string[] },
): SlipwayError =>
  new SlipwayError(
    `could not ${summary}: ${andMore(
      unready.map(({ object }) => nameOf(object)),
      FEW,
    )} did not become ready`,
    {
      code: 'ADDON_NOT_READY',
      category: 'failed',
      evidence: [...unready.slice(0, FEW).map(unreadyText), ...pods.slice(0, FEW)].join('\n'),
      hint: unreadyHint(unready[0]!),
    },
  );
