import type { Phase } from '../../engine/phase.ts';
import type { Context } from '../context/context.ts';
import { resetting } from './ours.ts';
import { undoNetwork } from './scripts.ts';

export const unlinkNetwork: Phase<Context> = {
  id: 'unlink-network',
  title: 'Remove the pod network',
  summary:
    'Removes interfaces, routes and packet filter chains of the pod network, kube-proxy, the kubelet and Slipway; other rules are kept.',
  plan: resetting('network', 'remove the pod network and its packet filter chains', undoNetwork),
};
