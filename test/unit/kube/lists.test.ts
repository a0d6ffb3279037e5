import { describe, expect, test } from '@jest/globals';
import { remoteError } from '../../../src/remote/errors.ts';
import { kubeOn } from '../../../src/kube/client.ts';
import { namedSchema } from '../../../src/kube/objects.ts';
import { resources } from '../../../src/kube/resources.ts';
import type { Runner } from '../../../src/remote/runner.ts';
import { API_DOWN } from '../../helpers/scripted-api.ts';
import { scriptedHost } from '../../helpers/scripted-host.ts';

const nameSchema = namedSchema.transform(({ metadata }) => metadata.name);
const excessive = remoteError('cp-1', 'REMOTE_OUTPUT_EXCESSIVE', { message: 'too much', category: 'failed', hint: '' });

describe('a list', () => {
  const names = Array.from({ length: 120 }, (_, i) => `n-${i}`);
  /** An API whose pages exceed the output limit beyond `fitting` objects. */
  const listed = (fitting: number): Promise<string[]> => {
    const host = scriptedHost().on('/nodes?', (script) => {
      const [limit, from] = [/limit=(\d+)/, /continue=(\d*)/].map((field) => Number(field.exec(script)![1])) as [number, number];
      const items = names.slice(from, from + limit).map((name) => ({ metadata: { name } }));
      const metadata = from + limit < names.length ? { continue: String(from + limit) } : {};
      return items.length > fitting ? excessive : JSON.stringify({ metadata, items });
    });
    return kubeOn(host).list(resources.nodes, nameSchema);
  };

  test.each([500, 60, 1])('has every object when %i fit on a page', async (fitting) => {
    expect(await listed(fitting)).toEqual(names);
  });

  test('fails when not even one object fits', async () => {
    await expect(listed(0)).rejects.toBe(excessive);
  });
});

describe('a watch', () => {
  const event = (type: string, name: string): string => `${JSON.stringify({ type, object: { metadata: { name } } })}\n`;
  const watch = (runner: Runner, last = 'never'): Promise<string[]> =>
    kubeOn(runner).watch(resources.pods, nameSchema, { namespace: 'a', seconds: 0, until: (found) => found.has(last) });

  test('returns the objects that remain when its time is over', async () => {
    const host = scriptedHost().on(
      'watch=true',
      `${event('ADDED', 'a')}${event('ADDED', 'b')}${event('DELETED', 'a')}{"type":"ERROR","object":{}}\n`,
    );
    expect(await watch(host)).toEqual(['b']);
    expect(host.calls[0]!.script).toContain('timeoutSeconds=1&');
  });

  test('returns as soon as its condition holds, and stops kubectl', async () => {
    let signal: AbortSignal | undefined;
    const run: Runner['run'] = (_, options) => {
      signal = options!.signal;
      for (const name of ['a', 'b', 'c']) options!.onLine!(event('ADDED', name));
      return new Promise(() => {});
    };
    expect(await watch({ ...scriptedHost(), run }, 'b')).toEqual(['a', 'b']);
    expect(signal!.aborted).toBe(true);
  });

  test.each([
    ['API_REQUEST_FAILED', API_DOWN],
    ['ANSWER_INVALID', '{"type":"ADDED","object":{}}\n'],
  ])('fails with %s', async (code, reply) => {
    await expect(watch(scriptedHost().on('watch=true', reply))).rejects.toMatchObject({ code });
  });
});
