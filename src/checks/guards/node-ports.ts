import * as z from 'zod';
import { SlipwayError } from '../../base/errors.ts';
import { count, several } from '../../base/words.ts';
import { BOOT_UNIT_FILE, FORWARDING_UNIT, hasFirewall, APPLY_FIREWALL_RULES } from '../../components/forwarding.ts';
import { ALL_SOURCES } from '../../components/node-ports.ts';
import { isNode } from '../../components/topology.ts';
import type { Step } from '../../engine/step.ts';
import { resources } from '../../kube/resources.ts';
import { plannedHosts, stateOf, type Context } from '../../phases/context/context.ts';
import { hasUnit } from '../../phases/rollout/turn.ts';
import { registeredNodes } from '../../view/nodes.ts';
import type { CheckTools } from '../tools.ts';
import { readApi } from './read-api.ts';

const serviceSchema = z.object({
  metadata: z.object({ namespace: z.string(), name: z.string() }),
  spec: z.object({ ports: z.array(z.object({ nodePort: z.number().optional() })).default([]) }),
});

/**
 * Refuses a plan that would close NodePorts in use, unless the cluster file says who may reach them. Services are read only if the plan
 * restricts a node for the first time. Throws NODE_PORTS_IN_USE (refused), and as readApi.
 */
export async function refuseClosingNodePorts(steps: readonly Step[], context: Context, open: Pick<CheckTools, 'runner'>): Promise<void> {
  const nodes = newlyRestricted(steps, context);
  if (nodes.length === 0) return;
  if (registeredNodes(context) === undefined) throw refusal(nodes, 'the Kubernetes API is unavailable to check whether Services use them');
  const services = await readApi(context, open, (kube) => kube.list(resources.services, serviceSchema));
  const exposed = services.flatMap(({ metadata: { namespace, name }, spec }) => {
    const ports = spec.ports.flatMap(({ nodePort }) => nodePort ?? []);
    return ports.length === 0 ? [] : [`Service ${namespace}/${name}: ${ports.join(', ')}`];
  });
  if (exposed.length > 0) throw refusal(nodes, `they are used by ${count(exposed.length, 'Service')}`, exposed);
}

/** Installed nodes whose firewall rules the plan replaces and that lack the boot unit, which was introduced with the restriction. */
function newlyRestricted(steps: readonly Step[], context: Context): string[] {
  if (context.cluster.network.nodePorts.allowFrom !== undefined) return [];
  const updated = new Set(
    steps.flatMap(({ host, action }) => (action.kind === 'file' && action.path === APPLY_FIREWALL_RULES ? [host] : [])),
  );
  return plannedHosts(context)
    .filter((host) => updated.has(host.name) && isNode(host) && hasFirewall(context.facts[host.name]!))
    .filter((host) => hasUnit(context, host, FORWARDING_UNIT) && !(BOOT_UNIT_FILE in stateOf(context, host).files))
    .map(({ name }) => name);
}

function refusal(nodes: readonly string[], reason: string, services: readonly string[] = []): SlipwayError {
  return new SlipwayError(`the firewall of ${several(nodes)} would start to block NodePorts from outside the cluster, and ${reason}`, {
    code: 'NODE_PORTS_IN_USE',
    category: 'refused',
    where: nodes.length === 1 ? { host: nodes[0]! } : {},
    ...(services.length === 0 ? {} : { evidence: services.join('\n') }),
    hint: `under spec.network in the cluster file, add "nodePorts: { allowFrom: [${ALL_SOURCES}] }" to keep them open; or list your clients' networks there, or [] to close them`,
  });
}
