import semver from 'semver';
import { componentVersions, imageReference, isSupportedKubernetes, versionOf } from '../../artifacts/catalogue.ts';
import { sh } from '../../base/quote.ts';
import { CTR } from '../../components/containerd.ts';
import { ARTEFACT_NAMES } from '../../config/artefact-names.ts';
import type { Host } from '../../config/cluster.ts';
import type { Phase } from '../../engine/phase.ts';
import { deliveredAt } from '../../engine/state.ts';
import { stepId, type Desired } from '../../engine/step.ts';
import { plannedHosts, stateOf, type Context } from '../context/context.ts';
import { artefactVersion } from '../deliver-artifacts.ts';
import { readyStep } from '../steps/step-ids.ts';
import { versionLeft } from './save-etcd.ts';

/** The version before stays: a way back needs it. So do as many before that as somebody wants. */
export const prune: Phase<Context> = {
  id: 'prune',
  title: 'Remove old versions',
  summary: 'Removes binaries and images that are older than the previous version.',
  plan(context) {
    const hosts = plannedHosts(context);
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
              // Whoever runs such an image goes on with it: only its name goes.
              ...(images.length === 0 ? [] : [`${CTR} images rm ${sh`${images}`}`]),
            ].join('\n'),
          },
          // What did not come to its end may have to go back further.
          needs: hosts.map(readyStep),
        },
      ];
    });
  },
};

function outdatedOn(context: Context, host: Host): { name: string; version: string }[] {
  const before = versionLeft(context);
  if (before === undefined || !isSupportedKubernetes(before)) return [];
  const row = componentVersions(before);
  const older = Object.keys(stateOf(context, host).artefacts).flatMap((key) => {
    const [name = '', version = ''] = key.split('/');
    const kept = [versionOf(name, row), artefactVersion(context, host, name)];
    const isOld =
      (ARTEFACT_NAMES as readonly string[]).includes(name) &&
      semver.valid(version) !== null &&
      kept.every((each) => semver.lt(version, each));
    return isOld ? [{ name, version }] : [];
  });
  const spared = (context.upgrading?.keep ?? 1) - 1;
  return older.filter(
    ({ name, version }) => older.filter((other) => other.name === name && semver.gt(other.version, version)).length >= spared,
  );
}
