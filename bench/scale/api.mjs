// The Kubernetes API of the simulated hosts, as kubectl shows it: a store of objects whose controllers act at once.
import { parseNodesOutput } from '../../dist/src/view/nodes-probe.js';
import { nodeObject, readyPod, withStatus } from './objects.mjs';

const NOT_FOUND = { code: 1, stderr: 'Error from server (NotFound): not found\n' };
const POD_SECURITY = { code: 1, stderr: 'Error from server (Forbidden): violates PodSecurity\n' };

const pluralOf = (kind) => kind.toLowerCase().replace(/y$/, 'ie').replace(/s$/, 'se').concat('s');
const keyOf = (plural, { namespace = '', name }) => `${plural}/${namespace}/${name}`;
const keyOfObject = ({ kind, metadata }) => keyOf(pluralOf(kind), metadata);

const apis = new WeakMap();

/** Each run starts with new states, and so with the nodes of the installed hosts. Other objects stay from run to run. */
export function apiOf(world) {
  const known = apis.get(world);
  if (known && known.states === world.states) return known.api;
  const objects = known?.objects ?? new Map();
  const api = createApi(world, objects);
  apis.set(world, { states: world.states, objects, api });
  return api;
}

function createApi(world, objects) {
  const put = (object) => objects.set(keyOfObject(object), object);
  const putConfigMap = (name, data) => put({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { namespace: 'kube-system', name }, data });
  const nodeOf = ({ name }) => objects.get(keyOf('nodes', { name }));

  const installed = parseNodesOutput(world.states?.[world.hosts[0].name]?.probes.nodes ?? '');
  const settings = new Map(installed.nodes?.map((node) => [node.metadata.name, node]));
  for (const host of world.hosts) {
    objects.delete(keyOf('nodes', host));
    if (world.states?.[host.name]) put(nodeObject(host, world.version, settings.get(host.name)));
  }
  for (const { metadata, data } of installed.records) putConfigMap(metadata.name, data);
  putConfigMap('extension-apiserver-authentication', {});

  function list({ plural, namespace, query }) {
    const selector = (query.get('labelSelector') || undefined)?.split(',').map((term) => term.split('=')) ?? [];
    // No pod stays long enough for a drain or an upgrade to find it.
    if (plural === 'pods' && namespace === undefined) return [];
    const prefix = namespace === undefined ? `${plural}/` : `${plural}/${namespace}/`;
    return [...objects]
      .flatMap(([key, object]) => (key.startsWith(prefix) ? [object] : []))
      .filter(({ metadata: { labels = {} } }) => selector.every(([key, value]) => key in labels && (value ?? labels[key]) === labels[key]));
  }

  function page(request) {
    const all = list(request);
    if (request.query.has('watch')) return all.map((object) => `${JSON.stringify({ type: 'ADDED', object })}\n`).join('');
    const from = Number(request.query.get('continue'));
    const to = from + Number(request.query.get('limit') ?? Infinity);
    const kind = request.plural === 'nodes' ? 'NodeList' : 'List';
    return JSON.stringify({ kind, metadata: to < all.length ? { continue: String(to) } : {}, items: all.slice(from, to) });
  }

  function raw(verb, request, input) {
    const { plural, namespace, name, query } = request;
    const key = keyOf(plural, request);
    if (verb === 'get' && name === undefined) return page(request);
    if (verb === 'get') return objects.has(key) ? JSON.stringify(objects.get(key)) : NOT_FOUND;
    if (verb === 'delete') return objects.delete(key) ? '' : NOT_FOUND;
    if (query.has('dryRun')) return POD_SECURITY;
    const object = JSON.parse(input);
    put(withStatus({ ...object, metadata: { ...object.metadata, namespace } }));
    return '';
  }

  function withFile(verb, command, given) {
    if (verb === 'apply') for (const object of given) put(withStatus(object, /--field-manager=([\w.-]+)/.exec(command)[1]));
    const found = given.flatMap((object) => objects.get(keyOfObject(object)) ?? []);
    if (verb === 'delete') for (const object of found) objects.delete(keyOfObject(object));
    if (verb === 'patch') for (const object of found) patch(object, JSON.parse(/'--patch=(.*)' /.exec(command)[1]));
    if (!command.includes('--output=json') || found.length === 0) return '';
    return JSON.stringify(given.length === 1 ? found[0] : { kind: 'List', items: found });
  }

  return {
    /** Returns standard output, or the exit code and standard error. */
    kubectl(command, input) {
      const [, verb] = / (get|create|apply|patch|delete) /.exec(command);
      const path = / --raw '?([^' ]+)/.exec(command)?.[1];
      if (path !== undefined) return raw(verb, parsePath(path), input);
      if (command.includes('--filename=-')) return withFile(verb, command, objectsIn(input));
      const [, plural, name] = / -- (\w+)\S* (\S+)/.exec(command);
      const object = objects.get(keyOf(plural, { namespace: /--namespace=(\S+)/.exec(command)?.[1], name }));
      if (object === undefined) return NOT_FOUND;
      patch(object, JSON.parse(input));
      return '';
    },

    /** The output of the probe of nodes. */
    nodesProbe() {
      const records = ['slipway-nodes', 'slipway-cluster'].flatMap((name) => objects.get(`configmaps/kube-system/${name}`) ?? []);
      return `${page(parsePath('/api/v1/nodes?limit=100'))}\n${JSON.stringify({ kind: 'List', items: records })}`;
    },

    /** A host has run steps: its kubelet is registered, with the version that the run installs. */
    register(host) {
      if (nodeOf(host) === undefined) put(nodeObject(host, world.reached));
      nodeOf(host).status.nodeInfo.kubeletVersion = `v${world.reached}`;
    },

    /** Creates the objects of a smoke test's script, and returns a function that deletes them. */
    smokeTest(script) {
      const [, namespace] = /^NAMESPACE=(\S+)$/m.exec(script);
      const pods = [...new Set(script.match(/\becho-\d+\b/g))].map((name) => [name, 'echo', world.hosts[Number(name.slice(5))]]);
      for (const [name, app, host] of [...pods, ['scheduled', 'scheduled', world.hosts[0]]])
        put(readyPod({ namespace, name, labels: { app } }, host));
      for (const [name, clusterIP] of Object.entries({ echo: '10.96.0.50', self: '10.96.0.51' }))
        put({ kind: 'Service', metadata: { namespace, name }, spec: { clusterIP } });
      put({ kind: 'EndpointSlice', metadata: { namespace, name: 'echo' }, endpoints: [{}] });
      return () => {
        for (const key of objects.keys()) if (key.includes(`/${namespace}/`)) objects.delete(key);
      };
    },
  };
}

function parsePath(url) {
  const [path, search] = url.split('?');
  const [, namespace, plural, name] = /^\/(?:api|apis\/[^/]+)\/[^/]+(?:\/namespaces\/([^/]+)(?=\/))?\/([^/]+)(?:\/([^/]+))?/.exec(path);
  return { plural, namespace, name, query: new URLSearchParams(search) };
}

/** One JSON document on each line, which may be a list. */
const objectsIn = (input) =>
  input
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line))
    .flatMap((document) => (document.kind === 'List' ? document.items : document));

/** A JSON merge patch, or the JSON patch that replaces a node's taints. */
function patch(target, change) {
  if (Array.isArray(change)) return patch(target, { spec: { taints: change.at(-1).value } });
  for (const [key, value] of Object.entries(change)) {
    if (value === null) delete target[key];
    else if (typeof value === 'object' && !Array.isArray(value)) patch((target[key] ??= {}), value);
    else target[key] = value;
  }
}
