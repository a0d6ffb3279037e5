import semver from 'semver';
import { atKubernetes, clusterVersions, isSupportedKubernetes, minorOf, versionOf } from '../../artifacts/catalog.ts';
import { groupBy } from '../../base/group.ts';
import { several } from '../../base/words.ts';
import type { VersionOverrides } from '../../config/artifact-names.ts';
import type { ClusterStatus } from '../../verbs/status.ts';
import { COMPANIONS } from '../../view/running.ts';
import { table } from '../style.ts';

const DAEMONS = ['etcd', 'kube-apiserver', 'kube-controller-manager', 'kube-scheduler', 'kubelet', 'kube-proxy'] as const;

/**
 * During an incomplete upgrade: the versions on each host, and how to finish or roll back. Otherwise: components with unexpected versions,
 * the end of support, and the next upgrade.
 */
export function versionsText(
  { hosts, versions: { running, next, back, supportEnds, overrides }, time }: Pick<ClusterStatus, 'hosts' | 'versions' | 'time'>,
  columns = Infinity,
): string[] {
  const newest = running.at(-1);
  if (newest === undefined) return [];
  if (running.length > 1)
    return [
      '',
      table(
        [
          ['HOST', ...DAEMONS.map((daemon) => daemon.toUpperCase())],
          ...hosts.map(({ name, versions }) => [name, ...DAEMONS.map((daemon) => versions[daemon] ?? '-')]),
        ],
        columns,
      ),
      `The cluster is between versions: slipway upgrade --to ${newest} completes the upgrade.`,
      ...(back === undefined || back === newest ? [] : [`  or roll back to ${back}: slipway upgrade --rollback`]),
    ];
  if (next === newest) return [`An upgrade is incomplete: slipway upgrade --to ${newest} finishes it.`];
  const minor = minorOf(newest);
  const support =
    supportEnds === undefined
      ? []
      : [`Kubernetes ${minor} ${supportEnds < time ? 'reached its end of life on' : 'is supported until'} ${supportEnds}.`];
  return [...unusual(hosts, newest, overrides), ...support, ...(next === undefined ? [] : [`  next: slipway upgrade --to ${next}`])];
}

/** Components whose version differs from the catalog's for this Kubernetes version, as after a rollback or with a newer Slipway. */
function unusual(hosts: ClusterStatus['hosts'], kubernetes: string, overrides: VersionOverrides | undefined): string[] {
  if (!isSupportedKubernetes(kubernetes)) return [];
  const choice = atKubernetes({ kubernetes: { version: kubernetes }, artifacts: { versions: overrides } }, kubernetes);
  return COMPANIONS.flatMap((daemon) => {
    const usual = versionOf(daemon, clusterVersions(choice));
    const why =
      choice.artifacts.versions?.[daemon] === undefined ? `that goes with Kubernetes ${kubernetes}` : 'in spec.artifacts.versions';
    const others = hosts.filter(({ versions }) => semver.valid(versions[daemon]) !== null && versions[daemon] !== usual);
    return [...groupBy(others, ({ versions }) => versions[daemon]!)].map(([version, some]) => {
      const what = `${daemon} ${version} on ${several(some.map(({ name }) => name))}`;
      return semver.gt(version, usual)
        ? `${what} is newer than the ${usual} ${why}.`
        : `${what} is older than the ${usual} ${why}: slipway apply updates it.`;
    });
  });
}
