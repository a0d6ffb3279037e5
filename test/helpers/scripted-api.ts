import { kubeOn, type Kube } from '../../src/kube/client.ts';
import { scriptedHost, type Reply, type ScriptedHost } from './scripted-host.ts';

/** The objects of each collection, by the end of its path, such as `pods`. A function gives what the next request finds. */
export type Collections = Readonly<Record<string, readonly object[] | ((query: URLSearchParams) => readonly object[])>>;

/** What kubectl prints for a list or a watch of these objects. A watch ends as if its time were over. */
export const listing = (items: readonly object[], query: URLSearchParams): string =>
  query.has('watch')
    ? items.map((object) => `${JSON.stringify({ type: 'ADDED', object })}\n`).join('')
    : JSON.stringify({ metadata: {}, items });

/** Adds rules to a scripted host for lists and watches of the collections. Selectors are not applied. */
export function withApi(collections: Collections, host = scriptedHost('cp-1')): ScriptedHost {
  for (const [path, objects] of Object.entries(collections))
    host.on(`/${path}?`, (script) => {
      const query = new URLSearchParams(/\?([^']*)/.exec(script)![1]);
      return listing(typeof objects === 'function' ? objects(query) : objects, query);
    });
  return host;
}

export const scriptedApi = (collections: Collections, host?: ScriptedHost): Kube => kubeOn(withApi(collections, host));

/** kubectl's failure when the API server is down. */
export const API_DOWN: Reply = { code: 1, stderr: 'connection refused\n' };
