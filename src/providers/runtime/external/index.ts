import { imageReference } from '../../../artifacts/catalog.ts';
import { sh, type Shell } from '../../../base/quote.ts';
import { finding, perNode } from '../../../checks/preflight/preflight.ts';
import { defaultCgroupDriver } from '../../../components/container-runtime.ts';
import { crictl, crictlAt } from '../../../components/crictl.ts';
import { podNetworkOf, type Probe } from '../../../components/provider.ts';
import type { Cluster, Host } from '../../../config/cluster.ts';
import { shortDigestOf } from '../../../engine/plan.ts';
import { stepId, type Desired } from '../../../engine/step.ts';
import { scriptOf } from '../../../base/scripts.ts';
import { imageNames } from '../../../phases/bundled-images.ts';
import type { Context } from '../../../phases/context/context.ts';
import { artifactVersion } from '../../../phases/deliver-artifacts.ts';
import { install, installOn, stepsOf } from '../../../phases/steps/install.ts';
import type { Provider } from '../../provider.ts';
import { cniPlugins } from './cni-plugins.ts';

const SOCKET_PROBE = 'runtime-socket';
const IMAGES_PROBE = 'runtime-images';

/** The cluster file always has a socket when the runtime is external. */
const socketOf = ({ runtime }: Cluster): string => runtime.socket ?? '';

const probeOf = (name: string, { runtime }: Cluster, script: (socket: string) => Shell): Probe[] =>
  runtime.socket === undefined ? [] : [{ name, script: script(runtime.socket) }];

/** CRI cannot import an archive, so the runtime pulls the image with its own mirrors and credentials, unless it already has it. */
function pullImage(context: Context, host: Host, artifact: string): Desired {
  const { reference } = imageNames(context, artifact, artifactVersion(context, host, artifact));
  return {
    id: stepId(host.name, 'runtime', artifact),
    host: host.name,
    summary: `pull the image ${reference}`,
    action: {
      kind: 'script',
      script: `s_crictl() { ${crictlAt(socketOf(context.cluster))} "$@"; }\n${scriptOf('external-runtime/pull', { IMAGE: reference })}`,
      done: { probe: IMAGES_PROBE, lines: [reference] },
    },
    wanted: shortDigestOf(reference),
    needs: stepsOf(installOn(context, host, crictl)).map(({ id }) => id),
    lane: 'images',
  };
}

/** A CRI runtime that the user runs. Slipway never installs, configures, restarts or removes it, and deletes none of its images. */
export const externalRuntime: Provider = {
  kind: 'runtime',
  name: 'external',
  program: 'the container runtime',
  components: { certificates: [cniPlugins] },
  on: (cluster, facts) => ({ socket: socketOf(cluster), cgroupDriver: defaultCgroupDriver(facts) }),
  importsImages: false,
  testImage: (artifact, version) => ({ reference: imageReference(artifact, version), pullPolicy: 'IfNotPresent' }),
  bundleDirectories: [],
  probes: ({ cluster }) => probeOf(SOCKET_PROBE, cluster, (socket) => sh`[ -S ${socket} ] || echo missing`),
  queries: ({ cluster }) =>
    probeOf(IMAGES_PROBE, cluster, (socket) => `timeout -k 2 10 ${crictlAt(socket)} images --verbose | sed -n 's/^RepoTags: //p'`),

  plan: (context) => stepsOf(install(context, cniPlugins)),
  imageStep: pullImage,
  checkReset: (context) =>
    podNetworkOf(context).daemon === undefined
      ? [
          {
            message: 'if your CNI plugin needs the Kubernetes API to delete a pod, its sandboxes stay in the container runtime',
            hint: 'afterward, empty /etc/cni/net.d and reboot the host',
          },
        ]
      : [],
  // If the runtime is down, the pods' processes are still killed, and only its records of them stay.
  endPods: ({ cluster }, _, killAndUnmount: Shell) =>
    `timeout 120 ${crictlAt(socketOf(cluster))} --timeout=60s rmp --all --force || :\ns_shims() { :; }\n${killAndUnmount}`,

  preflight: {
    runtime: (context) =>
      perNode(context, ({ name }) => [
        context.probed(name, SOCKET_PROBE)?.trim() === 'missing'
          ? finding('error', name, {
              what: `there is no socket at ${socketOf(context.cluster)} (runtime.socket)`,
              hint: 'Install and start your container runtime with its CRI service enabled, or correct runtime.socket: Slipway does not manage an external runtime.',
            })
          : undefined,
      ]),
  },
};
