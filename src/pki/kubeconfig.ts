import { X509Certificate } from 'node:crypto';
import { Document, isMap, isSeq, parseDocument, type YAMLMap, type YAMLSeq } from 'yaml';
import { bug, SlipwayError } from '../base/errors.ts';
import { sh } from '../base/quote.ts';

/** Whose a kubeconfig is when nobody is named. */
export const DEFAULT_USER = 'admin';

/** kubectl reads YAML 1.1, where a namespace `no` needs quotes. */
const FOR_KUBECTL = { compat: 'yaml-1.1' };

export interface KubeconfigServer {
  name: string;
  url: string;
  /** A name of the server's certificate, where the URL has none. */
  tlsName?: string | undefined;
}

export interface KubeconfigOptions {
  cluster: string;
  /** One for each way to the API, the first is the current context; a lone one takes the cluster's name as its context. URLs with port. */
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

/** The text of a kubeconfig with everything embedded: one context for each server, all with the same user; that of another user than the default is USER@NAME. */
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

/** What says neither where the server is, nor whom to trust, nor who asks: any other field would contradict ours. */
const OWN_FIELDS = ['namespace', 'proxy-url', 'disable-compression', 'extensions'];

/**
 * The text of a kubeconfig that has another one added to it: entries of the same name are replaced but for what people set themselves, all others stay as
 * they are, comments too; the context of what is added becomes the current one. Throws KUBECONFIG_INVALID (usage) for a text that is none, and
 * KUBECONFIG_NAME_TAKEN (refused); `file` is for the message.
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
    // An empty list is written in brackets.
    list.flow = false;
    document.set(key, list);
  });
  document.set('current-context', added.get('current-context'));
  return document.toString({ lineWidth: 0 });
}

/** Refuses a file that is to be handed to `user` and has credentials of others. Throws KUBECONFIG_SHARED (refused), KUBECONFIG_INVALID (usage). */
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

/** Whom the certificate of a user's entry names; the entry's own name cannot tell `gitlab-ci` of a cluster from `ci`. */
function ownerOf({ 'client-certificate-data': data }: Fields): unknown {
  try {
    return new X509Certificate(Buffer.from(String(data), 'base64')).toLegacyObject().subject.CN;
  } catch {
    return undefined;
  }
}

/** Any other YAML would take the lists too, and our key with them. */
function isKubeconfig(document: Document): boolean {
  if (document.has('kind')) return document.get('kind') === 'Config';
  return (document.contents as YAMLMap).items.length === 0 || [...LISTS, 'current-context'].some((key) => document.has(key));
}

type Fields = Readonly<Record<string, unknown>>;

/** Of each list, what its entries say, by their names. */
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
 * An entry is another cluster's when all that it leads to has other servers and other authorities. One of them alone says nothing: a cluster moves, has its
 * authority replaced, or is installed anew where it was. Throws as mergeKubeconfig.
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

/** What a cluster is known by: its server, and each of its authorities, of which it has two while one is replaced. */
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
