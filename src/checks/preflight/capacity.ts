import { isNode } from '../../components/topology.ts';
import { nodeCapacity } from '../../config/rules/network.ts';
import { finding, type PreflightCheck } from './preflight.ts';

export const capacity: PreflightCheck = {
  id: 'capacity',
  title: 'The pod CIDR is large enough for all nodes',
  run({ cluster }) {
    const { network } = cluster;
    const hosts = cluster.hosts.filter(isNode);
    const nodes = nodeCapacity(network);
    if (hosts.length > nodes)
      return [
        finding('error', [], {
          what: `network.podCidr ${network.podCidr} has room for ${nodes} nodes of /${network.nodeCidrMaskSize} each; the cluster file has ${hosts.length} hosts`,
          hint: 'Choose a wider podCidr, or a greater nodeCidrMaskSize (fewer pods on each node); neither can be changed later.',
        }),
      ];
    if (hosts.length > nodes * 0.8)
      return [
        finding('warning', [], {
          what: `network.podCidr ${network.podCidr} has room for ${nodes} nodes, of which ${hosts.length} are taken`,
          hint: 'Choose a wider podCidr if the cluster may grow: it cannot be changed later.',
        }),
      ];
    return [];
  },
};
