import semver from 'semver';
import { componentVersions, imageReference, isSupportedKubernetes, versionOf } from '../../artifacts/catalog.ts';
import { sh } from '../../base/quote.ts';
import { runtimeOf } from '../../components/provider.ts';
import { ARTIFACT_NAMES } from '../../config/artifact-names.ts';
import type { Host } from '../../config/cluster.ts';
import type { Phase } from '../../engine/phase.ts';
import { deliveredAt } from '../../engine/state.ts';
import { stepId, type Desired } from '../../engine/step.ts';
import { plannedHosts, stateOf, type Context } from '../context/context.ts';
import { upgradeOf } from '../context/intent.ts';
import { artifactVersion } from '../deliver-artifacts.ts';
import { readyStep } from '../steps/step-ids.ts';
import { upgradeSourceVersion } from './save-etcd.ts';

/** Keeps the previous version, which a rollback needs, and as many earlier ones as the upgrade's `keep` asks for. */
export const prune: Phase<Context> = {
  id: 'prune',
  title: 'Remove old versions',
  summary: 'Removes binaries and images that are older than the previous version.',
  plan(context) {
    const hosts = plannedHosts(context);
    const runtime = runtimeOf(context);
    return hosts.flatMap((host): Desired[] => {
      const old = outdatedOn(context, host);
      if (old.length === 0) return [];
      const images = old.flatMap(({ name, version }) => (name.startsWith('image-') ? [imageReference(name, version)] : []));
      return [
        {
          id: stepId(host.name, 'prune', 'versions'),
          host: host.name,
          summary: `remove ${old.map(({ name, version }) => `${name} ${version}`).join(', ')}`,
          action: {
            kind: 'script',
            script: [
              sh`rm -rf ${old.map(deliveredAt)}`,
              // Containers that use such an image keep running, because only its name is removed.
              ...(images.length > 0 && runtime.removeImages ? [runtime.removeImages(images)] : []),
            ].join('\n'),
          },
          // An unfinished upgrade may still need the older versions for a rollback.
          needs: hosts.map(readyStep),
        },
      ];
    });
  },
};

function outdatedOn(context: Context, host: Host): { name: string; version: string }[] {
  const before = upgradeSourceVersion(context);
  if (before === undefined || !isSupportedKubernetes(before)) return [];
  const row = componentVersions(before);
  const older = Object.keys(stateOf(context, host).artifacts).flatMap((key) => {
    const [name = '', version = ''] = key.split('/');
    const kept = [versionOf(name, row), artifactVersion(context, host, name)];
    const isOld =
      (ARTIFACT_NAMES as readonly string[]).includes(name) &&
      semver.valid(version) !== null &&
      kept.every((each) => semver.lt(version, each));
    return isOld ? [{ name, version }] : [];
  });
  const spared = (upgradeOf(context)?.keep ?? 1) - 1;
  return older.filter(
    ({ name, version }) => older.filter((other) => other.name === name && semver.gt(other.version, version)).length >= spared,
  );
}
