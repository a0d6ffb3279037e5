import { quote, sh } from '../base/quote.ts';
import type { CgroupDriver, Facts } from '../facts/facts.ts';
import type { Component, FileSpec } from './component.ts';
import { CNI_CONFIG, needsCniPlaceholder } from './cni.ts';
import { oomScore } from './resources.ts';
import { BIN, BRIDGE, isNode, UNITS } from './topology.ts';

/** Where containerd is on a host. */
export interface ContainerdPlace {
  /** `NAME.service`. */
  unit: string;
  config: string;
  /** What it keeps, and what it keeps until the next boot. */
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

/** Its usual place, or another when somebody else's containerd (docker's) has that: it goes on as if we were not there. */
export function containerdPlace({ containerdBeside }: Pick<Facts, 'containerdBeside'>): ContainerdPlace {
  return containerdBeside ? beside : usual;
}

/** Has a directory for each container of a pod that runs, with its config.json and init.pid. */
export const tasksIn = (state: string): string => `${state}/io.containerd.runtime.v2.task/k8s.io`;
export const ALL_TASKS = [usual, beside].map(({ state }) => tasksIn(state));
export const ALL_SOCKETS = [usual.socket, beside.socket];

/** ctr of this host, as shell text, for the namespace of Kubernetes and whichever of the places is taken. */
export const CTR = `${BIN}/ctr --address=$([ -e ${quote(beside.socket)} ] && echo ${quote(beside.socket)} || echo ${quote(usual.socket)}) -n k8s.io`;

/** Prints the files of registries that begin as ours do (hosts.toml.hbs). */
export const MIRRORS_PROBE = {
  name: 'mirrors',
  script: sh`for s_f in ${usual.config}/certs.d/*/hosts.toml ${beside.config}/certs.d/*/hosts.toml; do
  if [ -f "$s_f" ] && read -r s_l <"$s_f"; then case $s_l in '# Mirrors of '*) echo "$s_f" ;; esac; fi
done`,
};

/** containerd adds /v2 to a path that does not end so, also where it stands further up: https://github.com/containerd/containerd/blob/main/docs/hosts.md#override_path-field */
function mirrorAt(url: string): { url: string; overridePath: boolean } {
  const parts = new URL(url).pathname.split('/').filter((part) => part !== '');
  return { url, overridePath: parts.includes('v2') && parts.at(-1) !== 'v2' };
}

/**
 * Who makes the control groups of pods; the kubelet and the runtime must agree. It stays when a node boots with the other version of them: a kubelet with
 * another driver finds no group of any pod, and ends them all.
 *
 * @see https://kubernetes.io/docs/setup/production-environment/container-runtimes/#cgroup-drivers
 */
export const cgroupDriver = (facts: Facts): CgroupDriver =>
  facts.cgroupDriver ?? (facts.kernelFeatures.cgroup === 2 ? 'systemd' : 'cgroupfs');

const CNI_PLACEHOLDER: FileSpec = {
  path: CNI_CONFIG,
  from: { template: 'flanneld/placeholder.conflist.hbs', data: {} },
  once: true,
  reloaded: true,
};

export const containerd: Component = {
  name: 'containerd',
  summary: 'The container runtime, with runc and the CNI plugins.',
  runsOn: isNode,
  rollout: 'batches',
  // Besides what every pod has: what verify tries the cluster with, also where CoreDNS is not wanted.
  images: ['image-pause', 'image-coredns'],
  ownedPaths: [usual.config, ...[usual, beside].map(({ unit }) => `${UNITS}/${unit}`)],
  sharedPaths: ['/etc/cni', '/etc/cni/net.d'],
  openPaths: [usual.config, beside.config, '/etc/cni'],
  // With its CNI plugins. What somebody else's containerd mounts is in other namespaces than Kubernetes'.
  leaves: {
    links: [BRIDGE],
    chains: ['CNI'],
    data: [usual.root, beside.root],
    mounts: [
      '/run/netns/cni-*',
      ...[usual, beside].flatMap(({ state }) => [`${state}/io.containerd.*/k8s.io/*`, `${state}/io.containerd.grpc.v1.cri/*`]),
    ],
  },
  declare({ cluster, facts, versions, images }) {
    const here = containerdPlace(facts);
    const certs = `${here.config}/certs.d`;
    const nri = facts.containerdBeside ? here.state : '/run/nri';
    return {
      artefacts: ['containerd', 'runc', 'cni-plugins'],
      directories: [
        { path: here.config, mode: '0755' },
        // Before containerd makes them itself, and they look as if they had been there.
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
              // Spelled as upstream has it, where tools that add a runtime look for it.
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
        ...(needsCniPlaceholder(facts) ? [CNI_PLACEHOLDER] : []),
        // TOML takes no table twice.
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

/** A link to the directory of the version in use. */
export const CNI_PLUGINS = '/opt/slipway/cni';
