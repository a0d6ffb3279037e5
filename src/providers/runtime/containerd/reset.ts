import { dirname } from 'node:path';
import { SlipwayError } from '../../../base/errors.ts';
import { sh, type Shell } from '../../../base/quote.ts';
import { scriptOf } from '../../../base/scripts.ts';
import { list } from '../../../base/words.ts';
import { BIN } from '../../../components/topology.ts';
import type { Host } from '../../../config/cluster.ts';
import { VAR } from '../../../engine/state.ts';
import type { Facts } from '../../../facts/facts.ts';
import { stateOf, type Context } from '../../../phases/context/context.ts';
import { containerdPlace, tasksIn } from './containerd.ts';

// Programs that were installed after the cluster, such as Docker, use its containerd only if that has the default paths.
const DEFAULT = containerdPlace({ containerdBeside: false });

/** Prints the namespaces in which the containerd with the default paths runs containers. */
export const NAMESPACES_PROBE = {
  name: 'containerd-namespaces',
  script: sh`for s_p in ${dirname(tasksIn(DEFAULT.state))}/*; do
  for s_t in "$s_p"/*; do [ ! -e "$s_t" ] || basename "$s_p"; break; done
done`,
};

/** @throws SlipwayError RUNTIME_SHARED (refused). */
export function checkReset(context: Context, host: Host): { message: string; hint: string }[] {
  const facts = context.facts[host.name]!;
  if (facts.containerdBeside) return [];
  const namespaces = (stateOf(context, host).probes[NAMESPACES_PROBE.name] ?? '').split('\n');
  const others = namespaces.filter((name) => name !== 'k8s.io' && /^[\w.-]{1,76}$/.test(name));
  if (others.length > 0)
    throw new SlipwayError(`containers that are not pods run in the cluster's containerd (ctr namespaces: ${list(others.slice(0, 5))})`, {
      code: 'RUNTIME_SHARED',
      category: 'refused',
      where: { host: host.name },
      hint: 'stop them first, because this containerd is removed; their images and layers are kept. The namespace of Docker is moby',
    });
  if (!facts.firewall.docker) return [];
  return [
    {
      message: "Docker was installed after the cluster and uses its containerd, which is removed; Docker's images and containers are kept",
      hint: 'afterwards: systemctl enable --now containerd, and systemctl restart docker',
    },
  ];
}

/** Keeps the data directory if other programs store images in it. */
export const beforeReset = ({ containerdBeside }: Facts): Shell =>
  containerdBeside ? '' : scriptOf('phases/reset/spare-runtime', { VAR, BIN, ROOT: DEFAULT.root, SOCKET: DEFAULT.socket });

export const endPods = ({ facts }: Context, host: Host, killAndUnmount: Shell): Shell =>
  scriptOf('containerd/shims', { SOCKET: containerdPlace(facts[host.name]!).socket }) +
  killAndUnmount +
  scriptOf('containerd/remove-sockets');
