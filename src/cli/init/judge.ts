import { componentVersions, isSupportedKubernetes, kubernetesVersions } from '../../artifacts/catalog.ts';
import type { Finding } from '../../checks/check.ts';
import { preflightContext } from '../../checks/preflight/context.ts';
import { preflight } from '../../checks/preflight/index.ts';
import { podNetworkOf } from '../../components/provider.ts';
import type { Cluster } from '../../config/cluster.ts';
import type { Facts } from '../../facts/facts.ts';
import { normalize } from '../../phases/context/normalize.ts';
import { providers } from '../../providers/index.ts';

/** Returns the preflight findings for the proposed cluster. Hosts without facts are skipped. */
export type Judge = (cluster: Cluster, facts: Readonly<Record<string, Facts>>) => readonly Finding[];

export const judgeByPreflight: Judge = (cluster, facts) => {
  const version = cluster.kubernetes.version;
  // plan and apply report an unsupported version. The host checks do not depend on it.
  const versions = componentVersions(isSupportedKubernetes(version) ? version : kubernetesVersions.at(-1)!);
  const known = { ...cluster, hosts: cluster.hosts.filter(({ name }) => facts[name] !== undefined) };
  if (known.hosts.length === 0) return [];
  return preflight(preflightContext({ ...normalize(known, facts, podNetworkOf({ cluster, providers })), providers, versions }));
};
