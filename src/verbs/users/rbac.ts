import * as z from 'zod';
import { SlipwayError } from '../../base/errors.ts';
import { parseJson } from '../../base/json.ts';
import { sh } from '../../base/quote.ts';
import { controlPlanes, KUBECTL } from '../../components/topology.ts';
import { nodesFrom } from '../../view/nodes.ts';
import { readAnswering } from '../answering.ts';
import type { OpenCluster } from '../open/cluster.ts';
import { bindingSchema, type Binding, type RbacObject } from './grants.ts';

/** The cluster's role bindings. Every call throws USERS_API_FAILED (failed). */
export interface Rbac {
  bindings(): Promise<Binding[]>;
  hasNamespace(name: string): Promise<boolean>;
  apply(objects: readonly RbacObject[]): Promise<void>;
  delete(objects: readonly RbacObject[]): Promise<void>;
}

/** Raises the output limit to about 100,000 bindings. */
const OUTPUT_TIMES = 40;

/** Uses kubectl on the first control plane whose API server responds. Throws NO_CONTROL_PLANE (refused), and as readAnswering. */
export async function openRbac(open: OpenCluster): Promise<Rbac> {
  const { cluster, states } = await readAnswering(open);
  const host = controlPlanes(cluster).find(({ name }) => nodesFrom(states[name]) !== undefined)?.name;
  if (host === undefined)
    throw new SlipwayError('the Kubernetes API responds on no control plane, and the rights of users are stored there', {
      code: 'NO_CONTROL_PLANE',
      category: 'refused',
      hint: 'slipway status shows what is wrong; slipway kubeconfig without --user works without the API',
    });
  const runner = await open.runner(host);
  const failed = (what: string, evidence: string): SlipwayError =>
    new SlipwayError(`could not ${what}`, {
      code: 'USERS_API_FAILED',
      category: 'failed',
      where: { host },
      evidence,
      hint: 'fix what kubectl reports, then run the same command again',
    });
  const kubectl = async (what: string, args: readonly string[], items?: readonly RbacObject[]): Promise<string> => {
    const stdin = items && JSON.stringify({ apiVersion: 'v1', kind: 'List', items });
    const { code, stdout, stderr } = await runner.run(`${KUBECTL} ${sh`${args}`}`, { stdin, outputTimes: OUTPUT_TIMES, signal: open.stop });
    if (code !== 0) throw failed(what, stderr.trim());
    return stdout;
  };
  return {
    async bindings() {
      const what = 'list the role bindings';
      const printed = await kubectl(what, ['get', 'clusterrolebindings,rolebindings', '--all-namespaces', '-o', 'json']);
      const list = parseJson(printed, z.object({ items: z.array(bindingSchema) }));
      if (list === undefined) throw failed(what, printed.slice(0, 200));
      return list.items;
    },
    hasNamespace: async (name) =>
      (await kubectl('get the namespace', ['get', 'namespace', name, '--ignore-not-found', '-o', 'name'])) !== '',
    async apply(objects) {
      await kubectl(
        'create the role bindings',
        ['apply', '--server-side', '--force-conflicts', '--field-manager=slipway-users', '-f', '-'],
        objects,
      );
    },
    async delete(objects) {
      await kubectl('delete the role bindings', ['delete', '--ignore-not-found', '-f', '-'], objects);
    },
  };
}
