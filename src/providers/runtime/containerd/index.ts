import { pinnedImageTag } from '../../../artifacts/catalog.ts';
import { sh } from '../../../base/quote.ts';
import { dnsCachePodsProbe } from '../../../view/dns-cache-pods.ts';
import type { Provider } from '../../provider.ts';
import { preflight, runtimeCheck } from './checks.ts';
import { ALL_SOCKETS, ALL_TASKS, cgroupDriver, containerd, containerdPlace, CTR, MIRRORS_PROBE, tasksIn } from './containerd.ts';
import { beforeReset, checkReset, endPods, NAMESPACES_PROBE } from './reset.ts';
import { IMAGES_PROBE, importImage, installContainerd } from './steps.ts';

/** containerd with runc and the reference CNI plugins, installed and configured by Slipway. */
export const containerdRuntime: Provider = {
  kind: 'runtime',
  name: 'containerd',
  program: 'containerd',
  daemon: containerd.name,
  components: { certificates: [containerd] },
  on(_, facts) {
    const { socket, unit, root, state } = containerdPlace(facts);
    return {
      socket,
      unit,
      dataDirectory: root,
      bundleDirectory: tasksIn(state),
      cgroupDriver: cgroupDriver(facts),
      cadvisorFlag: facts.containerdBeside ? 'containerd' : undefined,
    };
  },
  importsImages: true,
  testImage: (artifact) => ({ reference: pinnedImageTag(artifact), pullPolicy: 'Never' }),
  bundleDirectories: ALL_TASKS,
  programDirectories: ['/var/lib/containerd', '/run/containerd'],
  startupFiles: ALL_SOCKETS,
  probes: () => [MIRRORS_PROBE, NAMESPACES_PROBE, dnsCachePodsProbe(ALL_TASKS)],
  queries: () => [IMAGES_PROBE],

  plan: installContainerd,
  imageStep: importImage,
  removeImages: (references) => `${CTR} images rm ${sh`${references}`}`,
  checkReset,
  beforeReset,
  endPods,

  preflight,
  runtimeCheck,
};
