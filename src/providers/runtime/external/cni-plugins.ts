import { CNI_DIRECTORY, CNI_PLUGINS, cniPlaceholderFiles } from '../../../components/cni.ts';
import type { Component } from '../../../components/component.ts';
import { isNode } from '../../../components/topology.ts';

/** Where containerd and CRI-O look for CNI plugins by default. */
const DEFAULT_PLUGINS = '/opt/cni/bin';
const DIRECTORIES = ['/opt/cni', DEFAULT_PLUGINS, '/etc/cni', CNI_DIRECTORY];

/** Slipway does not configure the runtime, so the plugins go where it looks. A plugin that is already there stays. */
export const cniPlugins: Component = {
  name: 'cni-plugins',
  summary: 'With an external runtime: the CNI plugins that the pod network needs, linked into /opt/cni/bin.',
  runsOn: isNode,
  optionalArtifacts: ['cni-plugins'],
  ownedPaths: [],
  sharedPaths: DIRECTORIES,
  inspectedPaths: [DEFAULT_PLUGINS],
  openPaths: ['/opt/cni', '/etc/cni'],
  declare({ network, facts, versions }) {
    if (network.cniPlugins.length === 0) return {};
    return {
      artifacts: ['cni-plugins'],
      directories: DIRECTORIES.map((path) => ({ path, mode: '0755' })),
      files: cniPlaceholderFiles(network, facts),
      links: { [CNI_PLUGINS]: `cni-plugins/${versions.cniPlugins}` },
      conveniences: Object.fromEntries(network.cniPlugins.map((name) => [`${DEFAULT_PLUGINS}/${name}`, `${CNI_PLUGINS}/${name}`])),
    };
  },
};
