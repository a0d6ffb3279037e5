import { X509Certificate } from 'node:crypto';
import { Document, isMap, isSeq, parseDocument, type YAMLMap, type YAMLSeq } from 'yaml';
import { bug, SlipwayError } from '../base/errors.ts';
import { sh } from '../base/quote.ts';

/** The user of a kubeconfig if none is specified. */
export const DEFAULT_USER = 'admin';

/** kubectl reads YAML 1.1, where a namespace `no` needs quotes. */
const FOR_KUBECTL = { compat: 'yaml-1.1' };

export interface KubeconfigServer {
  name: string;
  url: string;
  /** A name in the server's certificate, for a URL whose host is not in it. */
  tlsName?: string | undefined;
}

export interface KubeconfigOptions {
  cluster: string;
  /**
   * One per API endpoint, with the port in the URL. The first is the current context. A single server's context is named after the cluster.
   */
  servers: readonly KubeconfigServer[];
  user: string;
  /** Groups that requests impersonate, together with the user. */
  impersonatedGroups?: readonly string[];
  /** The default namespace of its contexts. */
  namespace?: string | undefined;
  /** PEM. */
  certificate: string;
  key: string;
  authority: string;
}

/**
 * Renders a self-contained kubeconfig with one context per server, all for the same user. Contexts of a user other than the default are
 * named USER@NAME.
 */
export function operatorKubeconfig(options: KubeconfigOptions): string {
  const { cluster, servers, user, impersonatedGroups = [], namespace, certificate, key, authority } = options;
  const impersonation = impersonatedGroups.length === 0 ? {} : { as: user, 'as-groups': impersonatedGroups };
  if (servers.length === 0) throw bug('A kubeconfig needs a server');
  const names = servers.map(({ name }) => (servers.length === 1 ? cluster : `${cluster}-${name}`));
  // Two clusters merged into one file must not share a user.
  const qualifiedUser = `${cluster}-${user}`;
  const contextOf = (name: string): string => (user === DEFAULT_USER ? name : `${user}@${name}`);
  const config = {
    apiVersion: 'v1',
    kind: 'Config',
    clusters: servers.map(({ url, tlsName }, i) => ({
      name: names[i],
      cluster: {
        server: url,
        ...(tlsName === undefined ? {} : { 'tls-server-name': tlsName }),
        'certificate-authority-data': base64(authority),
      },
    })),
    users: [
      { name: qualifiedUser, user: { 'client-certificate-data': base64(certificate), 'client-key-data': base64(key), ...impersonation } },
    ],
    contexts: names.map((name) => ({
      name: contextOf(name),
      context: { cluster: name, user: qualifiedUser, ...(namespace === undefined ? {} : { namespace }) },
    })),
    'current-context': contextOf(names[0]!),
    preferences: {},
  };
  return new Document(config, FOR_KUBECTL).toString({ lineWidth: 0 });
}

const LISTS = ['clusters', 'users', 'contexts'] as const;

/** User settings that survive a merge. Any other field could conflict with the server, CA or credentials that Slipway writes. */
const OWN_FIELDS = ['namespace', 'proxy-url', 'disable-compression', 'extensions'];

/**
 * Merges `addition` into a kubeconfig and makes its context the current one. Entries with the same name are replaced, except for
 * OWN_FIELDS; other entries and comments are kept. Throws KUBECONFIG_INVALID (usage) if the text is not a kubeconfig, and
 * KUBECONFIG_NAME_TAKEN (refused). `file` is used in messages.
 */
export function mergeKubeconfig(text: string, addition: string, file: string): string {
  const document = parseDocument(text, FOR_KUBECTL);
  if (document.contents === null) return addition;
  const added = parseDocument<YAMLMap>(addition);
  const lists = LISTS.map((key) => (isMap(document.contents) ? (document.get(key) ?? document.createNode([])) : undefined));
  if (document.errors.length > 0 || !lists.every(isListOfEntries)) throw notKubeconfig(file, document.errors[0]);
  if (!isKubeconfig(document)) throw notKubeconfig(file, undefined);
  refuseTakenNames(text, addition, file);
  const before = entriesOf(document, file);
  LISTS.forEach((key, i) => {
    const list = lists[i] as YAMLSeq<YAMLMap>;
    const entries = (added.get(key) as YAMLSeq<YAMLMap>).items;
    const names = entries.map((entry) => entry.get('name'));
    for (const entry of entries) {
      const own = Object.entries(before[key].get(entry.get('name')) ?? {}).filter(([field]) => OWN_FIELDS.includes(field));
      for (const [field, value] of own) if (!entry.hasIn([SINGULAR[key], field])) entry.setIn([SINGULAR[key], field], value);
    }
    list.items = [...list.items.filter((entry) => !names.includes(entry.get('name'))), ...entries];
    // A list that was empty is in flow style (`[]`); switch it to block style.
    list.flow = false;
    document.set(key, list);
  });
  document.set('current-context', added.get('current-context'));
  return document.toString({ lineWidth: 0 });
}

/** Rejects a file for `user` that contains other users' credentials. Throws KUBECONFIG_SHARED (refused), KUBECONFIG_INVALID (usage). */
export function refuseOtherUsers(text: string, user: string, file: string): void {
  const others = [...entriesOf(parseDocument(text), file).users].flatMap(([name, entry]) =>
    ownerOf(entry) === user ? [] : [String(name)],
  );
  if (others.length === 0) return;
  throw new SlipwayError(`${file} has the credentials of ${others.join(', ')}, which ${user} would get with it`, {
    code: 'KUBECONFIG_SHARED',
    category: 'refused',
    where: { file },
    hint: 'name another file with --out; or add --merge, if the file stays with you',
  });
}

/** The common name in a user entry's certificate. The entry's name is ambiguous: it cannot distinguish the user `gitlab-ci` from `ci`. */
function ownerOf({ 'client-certificate-data': data }: Fields): unknown {
  try {
    return new X509Certificate(Buffer.from(String(data), 'base64')).toLegacyObject().subject.CN;
  } catch {
    return undefined;
  }
}

/** Without this check, the entries and the private key could be merged into any YAML file. */
function isKubeconfig(document: Document): boolean {
  if (document.has('kind')) return document.get('kind') === 'Config';
  return (document.contents as YAMLMap).items.length === 0 || [...LISTS, 'current-context'].some((key) => document.has(key));
}

type Fields = Readonly<Record<string, unknown>>;

/** The entries of each list, by name. */
type Entries = Record<(typeof LISTS)[number], ReadonlyMap<unknown, Fields>>;

const SINGULAR = { clusters: 'cluster', users: 'user', contexts: 'context' } as const;

function entriesOf(document: Document, file: string): Entries {
  try {
    const lists = document.toJS() as Record<string, Fields[] | null> | null;
    const of = (key: keyof Entries): Map<unknown, Fields> =>
      new Map((lists?.[key] ?? []).map((entry) => [entry['name'], (entry[SINGULAR[key]] ?? {}) as Fields]));
    return { clusters: of('clusters'), users: of('users'), contexts: of('contexts') };
  } catch (error) {
    throw notKubeconfig(file, error);
  }
}

/**
 * Refuses to replace an entry of another cluster, meaning one whose servers and CAs all differ. A difference in only one proves nothing: a
 * cluster can move, rotate its CA, or be reinstalled at the same address. Throws like mergeKubeconfig.
 */
export function refuseTakenNames(text: string, addition: string, file: string): void {
  const [before, added] = [entriesOf(parseDocument(text), file), entriesOf(parseDocument(addition), file)];
  const ours = new Set([...added.clusters.values()].flatMap(marksOf));
  for (const key of LISTS) {
    for (const name of added[key].keys()) {
      const clusters = clustersBehind(before, key, name);
      if (clusters.length === 0 || clusters.flatMap(marksOf).some((mark) => ours.has(mark))) continue;
      const entry = `${SINGULAR[key]} ${String(name)}`;
      throw new SlipwayError(`the ${entry} in ${file} belongs to another cluster, at ${String(clusters[0]!['server'])}`, {
        code: 'KUBECONFIG_NAME_TAKEN',
        category: 'refused',
        where: { file },
        hint: `write this one to a file of its own with --out FILE; or rename that entry; or, if that cluster is gone: ${sh`kubectl --kubeconfig ${file} config ${`delete-${SINGULAR[key]}`} ${String(name)}`}`,
      });
    }
  }
}

function clustersBehind(entries: Entries, key: keyof Entries, name: unknown): Fields[] {
  if (!entries[key].has(name)) return [];
  const contexts = [...entries.contexts].filter(([own, { user }]) => (key === 'users' ? user : own) === name);
  const names = key === 'clusters' ? [name] : contexts.map(([, { cluster }]) => cluster);
  return names.map((each) => entries.clusters.get(each)).filter((cluster) => cluster !== undefined);
}

/** The values that identify a cluster: its server URL and each of its CAs. There are two CAs during a rotation. */
function marksOf({ server, 'certificate-authority-data': data }: Fields): unknown[] {
  const bundle = typeof data === 'string' ? Buffer.from(data, 'base64').toString() : '';
  return [server, ...bundle.replaceAll(/\s/g, '').split('-----ENDCERTIFICATE-----')].filter(Boolean);
}

const isListOfEntries = (list: unknown): list is YAMLSeq<YAMLMap> => isSeq(list) && list.items.every(isMap);

function notKubeconfig(file: string, cause: unknown): SlipwayError {
  return new SlipwayError(`${file} exists and is not a kubeconfig`, {
    code: 'KUBECONFIG_INVALID',
    category: 'usage',
    where: { file },
    hint: 'fix it, or name another file with --out',
    cause,
  });
}

function base64(pem: string): string {
  return Buffer.from(pem).toString('base64');
}
