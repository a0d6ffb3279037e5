import * as z from 'zod';
import { SlipwayError } from '../../base/errors.ts';
import { kubeOn, type Kube } from '../../kube/client.ts';
import { isKubeError } from '../../kube/errors.ts';
import { namedSchema } from '../../kube/objects.ts';
import { resources, type Resource } from '../../kube/resources.ts';
import { respondingControlPlanes } from '../../view/nodes.ts';
import { readReachable } from '../read-reachable.ts';
import type { OpenCluster } from '../open/cluster.ts';
import { bindingSchema, type Binding, type RbacObject } from './grants.ts';

/** The cluster's role bindings. Every call throws USERS_API_FAILED (failed) and ANSWER_INVALID (refused). */
export interface Rbac {
  bindings(): Promise<Binding[]>;
  hasNamespace(name: string): Promise<boolean>;
  apply(objects: readonly RbacObject[]): Promise<void>;
  delete(objects: readonly RbacObject[]): Promise<void>;
}

/** Uses the first control plane whose API server responds. Throws NO_CONTROL_PLANE (refused), and as readReachable. */
export async function openRbac(open: OpenCluster): Promise<Rbac> {
  const [host] = respondingControlPlanes(await readReachable(open));
  if (host === undefined)
    throw new SlipwayError('the Kubernetes API responds on no control plane, and the rights of users are stored there', {
      code: 'NO_CONTROL_PLANE',
      category: 'refused',
      hint: 'slipway status shows what is wrong; slipway kubeconfig without --user works without the API',
    });
  const kube = kubeOn(await open.runner(host.name), open.stop);
  return {
    async bindings() {
      const lists = Promise.all([listBindings(kube, 'ClusterRoleBinding'), listBindings(kube, 'RoleBinding')]);
      return (await attempt('list the role bindings', lists)).flat();
    },
    hasNamespace: async (name) =>
      (await attempt('get the namespace', kube.get({ resource: resources.namespaces, name }, namedSchema))) !== undefined,
    async apply(objects) {
      await attempt('create the role bindings', kube.apply(objects, z.unknown(), { fieldManager: 'slipway-users', force: true }));
    },
    async delete(objects) {
      for (const { kind, metadata } of objects)
        await attempt(
          'delete the role bindings',
          kube.delete({ resource: resourceOf(kind), namespace: metadata.namespace, name: metadata.name }),
        );
    },
  };
}

const resourceOf = (kind: string): Resource => ({ apiVersion: 'rbac.authorization.k8s.io/v1', plural: `${kind.toLowerCase()}s` });

/** The items of a list have no kind of their own. */
const listBindings = (kube: Kube, kind: Binding['kind']): Promise<Binding[]> =>
  kube.list(resourceOf(kind), bindingSchema.extend({ kind: z.literal(kind).default(kind) }));

const attempt = <T>(what: string, request: Promise<T>): Promise<T> =>
  request.catch((error: unknown) => {
    if (!isKubeError(error)) throw error;
    throw new SlipwayError(`could not ${what}`, {
      code: 'USERS_API_FAILED',
      category: 'failed',
      where: error.where,
      evidence: error.evidence,
      hint: 'fix what kubectl reports, then run the same command again',
    });
  });
