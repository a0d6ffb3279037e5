import { quote, sh } from '../../../base/quote.ts';
import { defaultCgroupDriver } from '../../../components/container-runtime.ts';
import type { CgroupDriver, Facts } from '../../../facts/facts.ts';
import type { Component } from '../../../components/component.ts';
import { CNI_PLUGINS, cniPlaceholderFiles } from '../../../components/cni.ts';
import { oomScore } from '../../../components/resources.ts';
import { BIN, isNode, UNITS } from '../../../components/topology.ts';

/** The unit and paths of containerd on a host. */
export interface ContainerdPlace {
  /** `NAME.service`. */
  unit: string;
  config: string;
  /** Its persistent data, and its state until the next boot. */
  root: string;
  state: string;
  socket: string;
}

const place = (unit: string, { config, name }: { config: string; name: string }): ContainerdPlace => ({
  unit,
  config,
  root: `/var/lib/${name}`,
  state: `/run/${name}`,
  socket: `/run/${name}/containerd.sock`,
});
const usual = place('containerd.service', { config: '/etc/containerd', name: 'containerd' });
const beside = place('slipway-containerd.service', { config: '/etc/slipway/containerd', name: 'slipway-containerd' });

/** The default paths, or separate ones if another containerd, such as Docker's, already uses those. */
export function containerdPlace({ containerdBeside }: Pick<Facts, 'containerdBeside'>): ContainerdPlace {
  return containerdBeside ? beside : usual;
}

/** Contains a directory for each running container of a pod, with its config.json and init.pid. */
export const tasksIn = (state: string): string => `${state}/io.containerd.runtime.v2.task/k8s.io`;
export const ALL_TASKS = [usual, beside].map(({ state }) => tasksIn(state));
export const ALL_SOCKETS = [usual.socket, beside.socket];

/** Shell text for ctr in the Kubernetes namespace, using the default or the separate socket, whichever is in use. */
export const CTR = `${BIN}/ctr --address=$([ -e ${quote(beside.socket)} ] && echo ${quote(beside.socket)} || echo ${quote(usual.socket)}) -n k8s.io`;

/** Prints the registry hosts.toml files that start with Slipway's header (hosts.toml.hbs). */
export const MIRRORS_PROBE = {
  name: 'mirrors',
  script: sh`for s_f in ${usual.config}/certs.d/*/hosts.toml ${beside.config}/certs.d/*/hosts.toml; do
  if [ -f "$s_f" ] && read -r s_l <"$s_f"; then case $s_l in '# Mirrors of '*) echo "$s_f" ;; esac; fi
done`,
};

/**
 * containerd appends /v2 to a path that does not end with it, even if /v2 appears earlier in the path:
 * https://github.com/containerd/containerd/blob/main/docs/hosts.md#override_path-field
 */
function mirrorAt(url: string): { url: string; overridePath: boolean } {
  const parts = new URL(url).pathname.split('/').filter((part) => part !== '');
  return { url, overridePath: parts.includes('v2') && parts.at(-1) !== 'v2' };
}

/**
 * A node keeps its driver even if it boots with the other cgroup version: with a different driver the kubelet finds no pod cgroups, and
 * terminates all pods.
 * @see https://kubernetes.io/docs/setup/production-environment/container-runtimes/#cgroup-drivers
 */
export const cgroupDriver = (facts: Facts): CgroupDriver => facts.cgroupDriver ?? defaultCgroupDriver(facts);

const ARTIFACTS = ['containerd', 'runc', 'cni-plugins'];

export const containerd: Component = {
  name: 'containerd',
  summary: 'The container runtime, with runc and the CNI plugins.',
  runsOn: isNode,
  rollout: 'batches',
  optionalArtifacts: ARTIFACTS,
  ownedPaths: [usual.config, ...[usual, beside].map(({ unit }) => `${UNITS}/${unit}`)],
  sharedPaths: ['/etc/cni', '/etc/cni/net.d'],
  openPaths: [usual.config, beside.config, '/etc/cni'],
  // Includes what its CNI plugins create. Another containerd's mounts are in namespaces other than k8s.io.
  leaves: {
    chains: ['CNI'],
    data: [usual.root, beside.root],
    mounts: [
      '/run/netns/cni-*',
      ...[usual, beside].flatMap(({ state }) => [`${state}/io.containerd.*/k8s.io/*`, `${state}/io.containerd.grpc.v1.cri/*`]),
    ],
  },
  declare({ cluster, facts, versions, images, network }) {
    const here = containerdPlace(facts);
    const certs = `${here.config}/certs.d`;
    const nri = facts.containerdBeside ? here.state : '/run/nri';
    return {
      artifacts: ARTIFACTS,
      directories: [
        { path: here.config, mode: '0755' },
        // Created before containerd does so, or they would appear to predate the installation.
        { path: '/etc/cni', mode: '0755' },
        { path: '/etc/cni/net.d', mode: '0700' },
        { path: certs, mode: '0755' },
        ...cluster.runtime.registryMirrors.map(({ registry }) => ({ path: `${certs}/${registry}`, mode: '0755' })),
      ],
      links: { [CNI_PLUGINS]: `cni-plugins/${versions.cniPlugins}` },
      files: [
        {
          path: `${here.config}/config.toml`,
          from: {
            template: 'containerd/config.toml.hbs',
            data: {
              ...here,
              certs,
              // The same pattern as upstream, which is where tools that add a runtime look for it.
              dropIns: `${here.config}/conf.d/*.toml`,
              nri: `${nri}/nri.sock`,
              opt: `${here.root}/opt`,
              pauseImage: images.pause,
              cniPlugins: CNI_PLUGINS,
              runc: `${BIN}/runc`,
              systemdCgroup: cgroupDriver(facts) === 'systemd',
              // Without CAP_SYS_RESOURCE a negative oom_score_adj cannot be set, and runc fails every sandbox that asks for one.
              restrictOomScoreAdj: !facts.kernelFeatures.oomScoreAdjNegative,
            },
          },
        },
        ...cniPlaceholderFiles(network, facts),
        // Endpoints are deduplicated, because TOML rejects a duplicate table.
        ...cluster.runtime.registryMirrors.map(({ registry, endpoints }) => ({
          path: `${certs}/${registry}/hosts.toml`,
          from: { template: 'containerd/hosts.toml.hbs', data: { registry, endpoints: [...new Set(endpoints)].map(mirrorAt) } },
          mode: '0644',
          reloaded: true,
        })),
      ],
      unit: {
        name: here.unit,
        path: `${UNITS}/${here.unit}`,
        template: 'containerd/containerd.service.hbs',
        creates: [here.root, here.state, nri, '/var/lib/cni'],
        data: {
          binary: `${BIN}/containerd`,
          root: here.root,
          path: `${BIN}:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin`,
          oomScore: oomScore(facts, 'runtime'),
        },
        flags: [{ name: 'config', value: `${here.config}/config.toml` }],
      },
    };
  },
};
