import * as z from 'zod';
import { bug, isSlipwayError } from '../base/errors.ts';
import type { RunOptions } from '../remote/runner.ts';
import { readAnswer } from './answer.ts';

interface Following<T> {
  host: string;
  item: z.ZodType<T>;
  until(objects: ReadonlyMap<string, T>): boolean;
  signal: AbortSignal | undefined;
}

const nameSchema = z.object({ metadata: z.object({ name: z.string() }) });

/** Parses an object once for its name and once for the caller, whose schema need not keep the name. */
const named = <T>(item: z.ZodType<T>): z.ZodType<{ name: string; value: T }> =>
  z
    .unknown()
    .transform((object) => ({ name: object, value: object }))
    .pipe(z.object({ name: nameSchema.transform(({ metadata }) => metadata.name), value: item }));

/** Keeps the latest state of each object from a stream of watch events, one per line, until the condition holds or the stream ends. */
export function followEvents<T>(
  open: (stream: Pick<RunOptions, 'onLine' | 'signal'>) => Promise<unknown>,
  { host, item, until, signal }: Following<T>,
): Promise<T[]> {
  const eventSchema = z.discriminatedUnion('type', [
    z.object({ type: z.enum(['ADDED', 'MODIFIED', 'DELETED']), object: named(item) }),
    // The API server ends the stream after an error.
    z.object({ type: z.enum(['BOOKMARK', 'ERROR']) }),
  ]);
  const objects = new Map<string, T>();
  const finished = new AbortController();
  const record = (line: string): void => {
    const event = readAnswer(host, line, eventSchema);
    if (!('object' in event)) return;
    const { name, value } = event.object;
    if (event.type === 'DELETED') objects.delete(name);
    else objects.set(name, value);
  };
  // The result does not wait for kubectl to be stopped, which takes another round trip.
  return new Promise<T[]>((resolve, reject) => {
    const onLine = (line: string): void => {
      if (finished.signal.aborted) return;
      try {
        record(line);
        if (!until(objects)) return;
        resolve([...objects.values()]);
      } catch (error) {
        reject(isSlipwayError(error) ? error : bug('a watch event could not be handled', error));
      }
      finished.abort();
    };
    open({ onLine, signal: signal ? AbortSignal.any([signal, finished.signal]) : finished.signal }).then(
      () => resolve([...objects.values()]),
      reject,
    );
  });
}
