import type { Artefact } from '../artifacts/types.ts';
import { count } from '../base/words.ts';
import type { Phase } from '../engine/phase.ts';
import { digestOfWish } from '../engine/plan.ts';
import { OPERATOR } from '../engine/step.ts';
import { plannedHosts, type Context } from './context/context.ts';
import { artefactNames, artefactOf, bundledPackages, delivery, isDelivered, lockedOf } from './deliver-artifacts.ts';
import { neededForTurn } from './rollout/node-gate.ts';
import { isDrift } from './steps/drift.ts';
import { fetchStep } from './steps/step-ids.ts';

export interface FetchParameters {
  artefacts: readonly Artefact[];
  /** Where nothing is known of their bytes, a digest of where they come from: a saved plan is not for those of another site. */
  from?: string;
}

export const fetchArtifacts: Phase<Context> = {
  id: 'fetch-artifacts',
  title: 'Fetch binaries and images',
  summary: 'Downloads the artifacts that hosts need into the operator’s cache, checked against cluster.lock.',
  plan(context) {
    const artefacts = artefactsToFetch(context);
    if (artefacts.length === 0) return [];
    const isKnown = artefacts.every((artefact) => lockedOf(context, artefact) !== undefined);
    const parameters: FetchParameters = { artefacts, ...(isKnown ? {} : { from: digestOfWish(originOf(context)) }) };
    return [
      {
        id: fetchStep,
        host: OPERATOR,
        summary: `fetch ${count(artefacts.length, 'artifact')} for Kubernetes ${context.versions.kubernetes}`,
        action: { kind: 'local', task: 'fetch', parameters },
      },
    ];
  },
};

/** Without the path of a bundle, which is another in each checkout. */
function originOf({ cluster: { artifacts } }: Context): unknown {
  return typeof artifacts.source === 'object' && 'bundle' in artifacts.source ? { ...artifacts, source: 'bundle' } : artifacts;
}

/** What hosts lack; each artefact once. Who leaves the cluster file's changes to apply needs only what they have had. */
export function artefactsToFetch(context: Context): Artefact[] {
  const wanted = new Map<string, Artefact>();
  const mends = context.keepsSpecifications ? isDrift(context) : () => true;
  for (const host of plannedHosts(context)) {
    const packages = bundledPackages(context, host);
    const lacks = (name: string): boolean => !isDelivered(context, host, name);
    const own = artefactNames(context, host).filter((name) => lacks(name) && mends(delivery(context, host, name)));
    for (const name of [...(packages ? [packages.name] : []), ...own, ...neededForTurn(context, host)].filter(lacks)) {
      const artefact = artefactOf(context, host, name);
      wanted.set(`${artefact.name} ${artefact.version} ${artefact.arch}`, artefact);
    }
  }
  return [...wanted.values()];
}
