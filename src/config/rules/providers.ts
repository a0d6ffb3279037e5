import { hasDnsCache } from '../dns-cache.ts';
import type { Problem } from '../problem.ts';
import type { Rule } from './rule.ts';

/** The problems for those of these fields that are set, each given by its dotted path below `spec`. */
const unused = (fields: Readonly<Record<string, boolean>>, { because, hint }: { because: string; hint: string }): Problem[] =>
  Object.keys(fields)
    .filter((field) => fields[field])
    .map((field) => ({ path: ['spec', ...field.split('.')], atKey: true, message: `this has no effect with ${because}`, hint }));

const flannelSettings: Rule = {
  needs: ['network.provider'],
  check({ network: { provider, flannel }, components, artifacts }) {
    if (provider === 'flannel') return [];
    return unused(
      {
        'network.flannel': flannel.backend !== 'vxlan' || flannel.store !== 'kubernetes' || flannel.mtu !== undefined,
        'components.flanneld': 'flanneld' in components,
        'components.kube-router': 'kube-router' in components,
        ...pinned(artifacts.versions, ['flanneld', 'kube-router']),
      },
      { because: `network.provider: ${provider}`, hint: 'Remove it, and configure your CNI plugin instead.' },
    );
  },
};

const pinned = (versions: object | undefined, names: readonly string[]): Record<string, boolean> =>
  Object.fromEntries(names.map((name) => [`artifacts.versions.${name}`, name in (versions ?? {})]));

const runtimeSocket: Rule = {
  needs: ['runtime.kind', 'runtime.socket'],
  check({ runtime: { kind, socket } }) {
    if (kind !== 'external')
      return unused(
        { 'runtime.socket': socket !== undefined },
        { because: `runtime.kind: ${kind}`, hint: 'Remove it, or set kind: external.' },
      );
    if (socket !== undefined) return [];
    const hint = 'Add the path of its CRI socket, such as socket: /run/containerd/containerd.sock.';
    return [{ path: ['spec', 'runtime', 'kind'], message: 'an external runtime needs runtime.socket', hint }];
  },
};

const externalRuntimeSettings: Rule = {
  needs: ['runtime.kind'],
  check(cluster) {
    const { runtime, components, artifacts } = cluster;
    if (runtime.kind !== 'external') return [];
    const settings = unused(
      {
        'runtime.registryMirrors': runtime.registryMirrors.length > 0,
        'components.containerd': 'containerd' in components,
        ...pinned(artifacts.versions, ['containerd', 'runc']),
      },
      { because: 'runtime.kind: external', hint: 'Remove it, and configure your runtime instead: Slipway does not manage it.' },
    );
    if (!hasDnsCache(cluster)) return settings;
    return [
      ...settings,
      {
        path: ['spec', 'addons', 'coredns', 'nodeLocalCache'],
        message: 'the DNS cache needs an image that is pinned on every node, which an external runtime cannot do',
        hint: 'Remove it, or use runtime.kind: containerd.',
      },
    ];
  },
};

export const providerRules: readonly Rule[] = [flannelSettings, runtimeSocket, externalRuntimeSettings];
