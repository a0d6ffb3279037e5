import type * as z from 'zod';
import { SlipwayError } from '../base/errors.ts';
import { parseJson } from '../base/json.ts';

/** What a host printed as JSON. Throws ANSWER_INVALID (refused) when it is something else than was asked for. */
export function readAnswer<T>(host: string, text: string, schema: z.ZodType<T>): T {
  const answer = parseJson(text, schema);
  if (answer !== undefined) return answer;
  throw new SlipwayError(`${host} returned an invalid response: ${JSON.stringify(text.slice(0, 200))}`, {
    code: 'ANSWER_INVALID',
    category: 'refused',
    where: { host },
    hint: 'The response was not used. Check whether etcdctl or kubectl was replaced on that host.',
  });
}
