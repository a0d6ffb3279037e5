import { setTimeout as sleep } from 'node:timers/promises';
import * as z from 'zod';
import { SlipwayError } from '../../base/errors.ts';
import { several } from '../../base/words.ts';
import { isNode } from '../../components/topology.ts';
import { resources } from '../../kube/resources.ts';
import { plannedHosts, type Context } from '../../phases/context/context.ts';
import type { Removal } from '../../phases/remove/removal.ts';
import { registeredNodes } from '../../view/nodes.ts';
import type { CheckTools } from '../tools.ts';
import { readApi } from './read-api.ts';

/** The kubelet's default. It renews its lease four times in this period. */
const LEASE_SECONDS = 40;
/** A kubelet writes the duration itself, and must not be able to make the command wait for ever. */
const MAX_LEASE_SECONDS = 300;
const POLLS = 10;

const leaseSchema = z.object({
  metadata: z.object({ name: z.string() }),
  spec: z.object({ renewTime: z.string().optional(), leaseDurationSeconds: z.number().default(LEASE_SECONDS) }),
});
type Lease = z.output<typeof leaseSchema>;

/**
 * --dead force-detaches a node's volumes, so a node that still runs would be a second writer. A node stays Ready for a while after it loses
 * power, and its clock may be wrong. So its lease is watched for one full duration, unless the node controller has seen it expire. Throws
 * REMOVE_UNSAFE (refused).
 *
 * @see https://kubernetes.io/docs/reference/node/node-status/#heartbeats
 */
export const refuseLiveNodes =
  ({ dead }: Pick<Removal, 'dead'>) =>
  async (context: Context, open: Pick<CheckTools, 'runner' | 'emit' | 'stop'>): Promise<void> => {
    const suspects = plannedHosts(context).filter((host) => isNode(host) && registeredNodes(context)?.get(host.name)?.ready !== 'Unknown');
    if (!dead || suspects.length === 0) return;
    const read = async (): Promise<Lease[]> => {
      const all = await readApi(context, open, (kube) => kube.list(resources.leases, leaseSchema, { namespace: 'kube-node-lease' }));
      return all.filter(({ metadata }) => suspects.some(({ name }) => name === metadata.name));
    };
    const leases = await read();
    if (leases.length === 0) return;
    const before = new Map(leases.map(({ metadata, spec }) => [metadata.name, spec.renewTime]));
    const seconds = Math.min(Math.max(...leases.map(({ spec }) => spec.leaseDurationSeconds)), MAX_LEASE_SECONDS);
    open.emit({
      code: 'stage',
      stage: 'check',
      detail: `waiting ${seconds} s for the node lease of ${several([...before.keys()])} to expire`,
    });
    for (let poll = 0; poll < POLLS; poll++) {
      await sleep((1000 * seconds) / POLLS, undefined, { signal: open.stop });
      const renewed = (await read()).find(({ metadata, spec }) => spec.renewTime !== before.get(metadata.name));
      if (renewed) throw stillRunning(renewed.metadata.name);
    }
  };

const stillRunning = (name: string): SlipwayError =>
  new SlipwayError(`${name} is not dead: its kubelet is renewing the node lease`, {
    code: 'REMOVE_UNSAFE',
    category: 'refused',
    where: { host: name },
    hint: 'remove it without --dead, or power it off first: its pods may still write to volumes that other nodes would get',
  });
