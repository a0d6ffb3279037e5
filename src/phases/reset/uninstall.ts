import { runtimeOf } from '../../components/provider.ts';
import { isNode } from '../../components/topology.ts';
import type { Phase } from '../../engine/phase.ts';
import { deleting, type Deletion } from '../../engine/step.ts';
import { asInstalledOn } from '../../view/installed-providers.ts';
import { hasData } from '../../view/members.ts';
import type { Context } from '../context/context.ts';
import { resetting } from './ours.ts';
import { forget, restoreFiles, restoreSystem } from './scripts.ts';

export const uninstall: Phase<Context> = {
  id: 'give-back',
  title: 'Uninstall from the hosts',
  summary: 'Restores the original files, kernel parameters and users, and removes Slipway’s records.',
  plan: (context) => [
    ...resetting(
      'files',
      'remove every file of the cluster, and restore the originals',
      restoreFiles,
    )(context).map((step) => ({ ...step, ...deleting(dataOn(context, step.host)) })),
    ...resetting('system', 'restore kernel parameters, users and units', () => restoreSystem)(context),
    ...resetting('record', 'forget the host', () => forget)(context),
  ],
};

function dataOn(context: Context, name: string): Deletion[] {
  const host = context.cluster.hosts.find((one) => one.name === name)!;
  const hasImages = runtimeOf(asInstalledOn(context, host)).importsImages;
  return [
    ...(hasData(context, host) ? ['etcd data'] : []),
    ...(isNode(host) ? [`the cluster's ${hasImages ? 'container images, ' : ''}pod logs and emptyDir volumes`] : []),
  ].map((what) => ({ what, host: name }));
}
