import type { ApiTask } from '../steps/api-task.ts';
import { cordonNodes, uncordonNode } from './cordon.ts';
import { drainNode } from './drain.ts';
import { addLearner, promoteLearner, removeMember, updatePeerUrl } from './etcd-members.ts';
import { setNodeSettings } from './node-settings.ts';
import { reencrypt } from './reencrypt.ts';
import { deleteNode, readmitNodes, removeRestoredNodes } from './remove-node.ts';
import { restartRestoredServices, restartServices } from './services.ts';
import { republishTrustedCas } from './trusted-cas.ts';
import { deleteVolumes } from './volumes.ts';

/** The API tasks for nodes, etcd members and keys. */
export const clusterTasks: readonly ApiTask<never>[] = [
  ...[setNodeSettings, cordonNodes, uncordonNode, drainNode, deleteVolumes, deleteNode, readmitNodes, removeRestoredNodes],
  ...[addLearner, promoteLearner, removeMember, updatePeerUrl],
  ...[reencrypt, republishTrustedCas, restartServices, restartRestoredServices],
];
