import * as z from 'zod';
import { SlipwayError } from '../../base/errors.ts';
import { sh } from '../../base/quote.ts';
import { KUBECTL } from '../../components/topology.ts';
import type { Runner } from '../../remote/runner.ts';
import { readAnswer } from '../../kube/answer.ts';

/** Keeps a page of large pods well below the output limit of a script. */
const PAGE_SIZE = '100';

interface Listing<T> {
  /** `/api/v1/pods` */
  path: string;
  fieldSelector?: string;
  item: z.ZodType<T>;
}

/** Lists objects of the Kubernetes API through a control plane, page by page. Throws NO_CONTROL_PLANE and ANSWER_INVALID (refused). */
export async function listObjects<T>(runner: Runner, { path, fieldSelector = '', item }: Listing<T>): Promise<T[]> {
  const page = z.object({ metadata: z.object({ continue: z.string().default('') }), items: z.array(item) });
  const objects: T[] = [];
  let next = '';
  do {
    const url = `${path}?${new URLSearchParams({ limit: PAGE_SIZE, fieldSelector, continue: next }).toString()}`;
    const { code, stdout, stderr } = await runner.run(`${KUBECTL} --request-timeout=30s ${sh`get --raw ${url}`}`);
    if (code !== 0)
      throw new SlipwayError(`the Kubernetes API did not list ${path}`, {
        code: 'NO_CONTROL_PLANE',
        category: 'refused',
        where: { host: runner.host },
        evidence: stderr.trim(),
        hint: 'check the control plane with slipway status, then run the command again',
      });
    const { metadata, items } = readAnswer(runner.host, stdout, page);
    objects.push(...items);
    next = metadata.continue;
  } while (next !== '');
  return objects;
}
