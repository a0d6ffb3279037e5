import type { Artifact } from '../artifacts/types.ts';
import { count } from '../base/words.ts';
import type { Phase } from '../engine/phase.ts';
import { shortDigestOf } from '../engine/plan.ts';
import { OPERATOR } from '../engine/step.ts';
import { plannedHosts, type Context } from './context/context.ts';
import { isDriftOnly } from './context/intent.ts';
import { artifactNames, artifactOf, bundledPackages, delivery, isDelivered, lockedOf } from './deliver-artifacts.ts';
import { rolloutArtifacts } from './rollout/node-gate.ts';
import { isDrift } from './steps/drift.ts';
import { fetchStep } from './steps/step-ids.ts';

export interface FetchParameters {
  artifacts: readonly Artifact[];
  /** A digest of the download source, set if some checksums are unknown, so that a saved plan cannot be run against another source. */
  from?: string;
}

export const fetchArtifacts: Phase<Context> = {
  id: 'fetch-artifacts',
  title: 'Fetch binaries and images',
  summary: 'Downloads the artifacts that hosts need into the operator’s cache, checked against cluster.lock.',
  plan(context) {
    const artifacts = artifactsToFetch(context);
    if (artifacts.length === 0) return [];
    const isKnown = artifacts.every((artifact) => lockedOf(context, artifact) !== undefined);
    const parameters: FetchParameters = { artifacts, ...(isKnown ? {} : { from: shortDigestOf(originOf(context)) }) };
    return [
      {
        id: fetchStep,
        host: OPERATOR,
        summary: `fetch ${count(artifacts.length, 'artifact')} for Kubernetes ${context.versions.kubernetes}`,
        action: { kind: 'local', task: 'fetch', parameters },
      },
    ];
  },
};

/** Omits a bundle's path, which differs between checkouts. */
function originOf({ cluster: { artifacts } }: Context): unknown {
  return typeof artifacts.source === 'object' && 'bundle' in artifacts.source ? { ...artifacts, source: 'bundle' } : artifacts;
}

/** The artifacts that hosts lack, without duplicates. A run that only repairs drift needs only those that the hosts had before. */
export function artifactsToFetch(context: Context): Artifact[] {
  const wanted = new Map<string, Artifact>();
  const repairs = isDriftOnly(context) ? isDrift(context) : () => true;
  for (const host of plannedHosts(context)) {
    const packages = bundledPackages(context, host);
    const lacks = (name: string): boolean => !isDelivered(context, host, name);
    const own = artifactNames(context, host).filter((name) => lacks(name) && repairs(delivery(context, host, name)));
    for (const name of [...(packages ? [packages.name] : []), ...own, ...rolloutArtifacts(context, host)].filter(lacks)) {
      const artifact = artifactOf(context, host, name);
      wanted.set(`${artifact.name} ${artifact.version} ${artifact.arch}`, artifact);
    }
  }
  return [...wanted.values()];
}
