import type { ObjectName } from '../../kube/client.ts';
import { isKubeError } from '../../kube/errors.ts';
import { etcdOn, type Etcd } from '../../kube/etcd.ts';
import { apiTask } from '../steps/api-task.ts';
import { retry, stepFailed } from './retry.ts';

const ENCRYPTED_KINDS = { Secret: '/registry/secrets/', ConfigMap: '/registry/configmaps/' };

const NAMED_IN_ERROR = 10;

/**
 * Rewrites Secrets and ConfigMaps until etcd has none whose value begins with `previous`, the prefix of the previous key. The API server
 * encrypts with its first key on every write, also on an empty patch. Unlike `replace`, a patch leaves field ownership alone and needs no
 * object's content.
 */
export const reencrypt = apiTask<{ previous: string }>('reencrypt', ({ previous }, tools) => {
  const etcd = etcdOn(tools.runner);
  return retry(tools, async () => {
    let stale = await objectsWith(etcd, previous);
    while (stale.length > 0) {
      // An object may have been deleted meanwhile, so only etcd shows what is left.
      const denials = await tools.kube.patchAll(stale, {}).then(() => [], denialsIn);
      const before = stale.length;
      stale = await objectsWith(etcd, previous);
      if (stale.length >= before) throw notWritable(stale, denials);
    }
  });
});

async function objectsWith(etcd: Etcd, prefix: string): Promise<ObjectName[]> {
  let objects: ObjectName[] = [];
  for (const [kind, directory] of Object.entries(ENCRYPTED_KINDS)) {
    const paths = (await etcd.keysWithValuePrefix(directory, prefix)).map((key) => key.slice(directory.length).split('/'));
    objects = objects.concat(paths.map(([namespace = '', name = '']) => ({ apiVersion: 'v1', kind, namespace, name })));
  }
  return objects;
}

/** The lines that name a webhook or a policy. kubectl's other errors may quote a Secret. */
function denialsIn(error: unknown): string[] {
  if (!isKubeError(error)) throw error;
  const lines = (error.evidence ?? '').split('\n').filter((line) => /denied (?:the )?request|failed calling webhook/.test(line));
  return lines.slice(-5).map((line) => line.slice(0, 400));
}

function notWritable(objects: readonly ObjectName[], denials: readonly string[]): Error {
  const lines = objects.slice(0, NAMED_IN_ERROR).map(({ kind, namespace = '', name }) => `${kind} ${namespace}/${name}`);
  const { kind, namespace = '', name } = objects[0]!;
  return stepFailed(`${objects.length} of the Secrets and ConfigMaps cannot be written, and still need the previous key`, {
    evidence: [...denials, ...lines].join('\n'),
    hint: `kubectl patch ${kind.toLowerCase()} -n ${namespace} ${name} -p '{}' shows why, such as an admission webhook or a value that is no longer valid`,
  });
}
