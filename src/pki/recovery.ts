import { createPrivateKey, X509Certificate } from 'node:crypto';
import { parseDocument } from 'yaml';
import * as z from 'zod';
import { sha256Of } from '../base/digest.ts';
import { hide } from '../base/secrets.ts';
import { mostCompleteCopy, missingCopy, type HostCopies } from './host-copies.ts';
import { formatInventory } from './inventory.ts';
import { stagesTaken } from './rotation.ts';
import { publicKeyOf } from './secrets.ts';
import { caFileOf, INVENTORY, secretFile } from './state-files.ts';
import { authorities, type CaName, type CaRecord, type Inventory, type Rotating, type SecretRecord } from './types.ts';

export interface Found {
  copies: HostCopies;
  cluster: string;
  id: string;
  /** The highest `stagesTaken` that a host has recorded. */
  stages: number;
  /** Milliseconds since 1970. */
  now: number;
}

/** `Found`, plus the state directory files built so far. */
type Building = Found & { files: Map<string, Buffer> };

const BUNDLES = ['client-ca.crt', 'etcd-client-ca.crt', 'kubelet-ca.crt'] as const;

/**
 * Builds the files of a state directory that matches the hosts: the ServiceAccount and encryption keys, and the CAs, marked as `recovered`.
 * `kubelet-client` is the only CA that has its key. Throws like mostCompleteCopy.
 */
export function recoveredFiles(found: Found): Map<string, Buffer> {
  const building: Building = { ...found, files: new Map() };
  const { copies, cluster, id, stages, files } = building;
  const records = Object.fromEntries(authorities.map((name) => [name, caRecord(building, name)]));
  const encryption = mostCompleteCopy(copies, 'document:encryption-config.yaml', encryptionKeysIn);
  const publicKeys = mostCompleteCopy(copies, 'document:service-account.pub', publicKeysIn);
  const documents: [name: string, text: string][] = [
    ['encryption-config.yaml', encryption.text],
    ['service-account.pub', publicKeys.text],
    ...BUNDLES.map((name): [string, string] => [name, mostCompleteCopy(copies, `document:${name}`, certificatesIn).text]),
  ];
  const secrets = {
    ...Object.fromEntries(
      documents.map(([name, text]) => [name, secretRecord(building, name, { generation: unusedGeneration(found), text })]),
    ),
    'cluster-id': secretRecord(building, 'cluster-id', { generation: 1, text: `${id}\n` }),
    'encryption-key': encryptionKeyRecord(building, encryption.items),
  };
  const inventory: Inventory = { authorities: records, certificates: {}, secrets };
  // Hosts reject a state directory with fewer rotations than they have seen. The rotation count of this key is unknown, so its generation
  // is chosen to make up the difference.
  const generation = publicKeys.items.length + Math.ceil(Math.max(0, stages - stagesTaken(inventory)) / 3);
  const serviceAccount = serviceAccountRecord(building, { publicKeys: publicKeys.items, generation });
  const complete = { ...inventory, secrets: { ...secrets, 'service-account.key': serviceAccount } };
  return files.set(INVENTORY, Buffer.from(formatInventory(cluster, complete)));
}

/** A generation that no daemon has seen, because daemons restart only when a file's generation changes. Each stage adds at most one. */
const unusedGeneration = ({ stages }: Found): number => stages + 1;

/** CAs that have no separate file on hosts. Each is recovered from a bundle by removing the certificates of another CA. */
const BUNDLED: Partial<Record<CaName, [bundle: (typeof BUNDLES)[number], besides: CaName]>> = {
  'etcd-client': ['etcd-client-ca.crt', 'etcd'],
  'kubelet-client': ['client-ca.crt', 'kubernetes'],
  'kubelet-server': ['kubelet-ca.crt', 'kubernetes'],
};

function trustedCertificates(copies: HostCopies, name: CaName): string[] {
  const [bundle, besides] = BUNDLED[name] ?? [];
  if (besides === undefined) return mostCompleteCopy(copies, `authority:${name}`, certificatesIn).items;
  const others = trustedCertificates(copies, besides);
  return mostCompleteCopy(copies, `document:${bundle!}`, (text) => certificatesIn(text).filter((pem) => !others.includes(pem))).items;
}

/** If an interrupted rotation has left two certificates of a CA without keys, they count as one CA and are replaced together. */
function caRecord(building: Building, name: CaName): NonNullable<Inventory['authorities'][CaName]> {
  const { copies, files, now } = building;
  const trusted = trustedCertificates(copies, name);
  const record = (generation: number, pems: readonly string[]): CaRecord => ({
    generation,
    certificateSha256: store(files, caFileOf(name, generation, 'crt'), pems.join('')),
    notAfter: Math.max(...pems.map((pem) => Date.parse(new X509Certificate(pem).validTo))),
    recovered: true,
  });
  const generation = Math.max(trusted.length, ...trusted.map(generationIn));
  const sha256 = sha256Of(trusted.join(''));
  const trust = { generation: unusedGeneration(building), sha256, before: sha256 };
  if (name !== 'kubelet-client') return { ...record(generation, trusted), trust };

  const { certificate, key } = kubeletSigner(copies, trusted);
  const others = trusted.filter((pem) => pem !== certificate);
  return {
    ...record(generation, [certificate]),
    keySha256: store(files, caFileOf(name, generation, 'key'), key),
    ...(others.length > 0 && { other: { ...record(generation - 1, others), since: now } }),
    trust,
  };
}

/** Slipway puts the generation in a CA's common name, starting with the second. */
const generationIn = (pem: string): number =>
  Number(/^CN=slipway \S+ authority (\d{1,6})$/m.exec(new X509Certificate(pem).subject)?.[1] ?? 1);

function kubeletSigner(copies: HostCopies, trusted: readonly string[]): { certificate: string; key: string } {
  const ref = 'authority-key:kubelet-client';
  for (const { text: key } of copies.get(ref) ?? []) {
    const certificate = trusted.find((pem) => unlessDamaged(() => new X509Certificate(pem).checkPrivateKey(createPrivateKey(key))));
    if (certificate !== undefined) return { certificate, key };
  }
  throw missingCopy(copies, ref);
}

/** Hosts have only the public half of a previous key, which is all that accepting its tokens needs. */
function serviceAccountRecord(
  building: Building,
  { publicKeys, generation }: { publicKeys: readonly string[]; generation: number },
): Rotating<SecretRecord> {
  const name = 'service-account.key';
  const { copies, now } = building;
  const publicHalf = (text: string): string => unlessDamaged(() => publicKeyOf(Buffer.from(text))) ?? '';
  const signing = copies.get(`document:${name}`)?.find(({ text }) => publicKeys.includes(publicHalf(text)))?.text;
  if (signing === undefined) throw missingCopy(copies, `document:${name}`);
  const previous = publicKeys.find((pem) => pem !== publicHalf(signing));
  return {
    ...secretRecord(building, name, { generation, text: signing }),
    ...(previous !== undefined && {
      other: { ...secretRecord(building, name, { generation: generation - 1, text: previous }), since: now, settled: now },
    }),
  };
}

/** Values in etcd name the generation of their key, so it must be kept. `keys`: as encryptionKeysIn returns them. */
function encryptionKeyRecord(building: Building, keys: readonly string[]): Rotating<SecretRecord> {
  const [current, other] = keys.map((key) => {
    const [generation, text] = key.split(' ') as [string, string];
    hide(text);
    return secretRecord(building, 'encryption-key', { generation: Number(generation), text });
  });
  return { ...current!, ...(other && { other: { ...other, since: building.now } }) };
}

const encryptionKey = z.object({ name: z.string().regex(/^key-[1-9]\d{0,5}$/), secret: z.base64() });
const secretbox = z.object({ secretbox: z.object({ keys: z.array(encryptionKey).max(2) }) });
const encryptionConfig = z.object({ resources: z.tuple([z.object({ providers: z.tuple([secretbox], z.unknown()) })]) });

/** Returns `GENERATION SECRET` for each key, starting with the key that is used for encryption. */
function encryptionKeysIn(text: string): string[] {
  const config = encryptionConfig.safeParse(unlessDamaged((): unknown => parseDocument(text).toJS())).data;
  return config?.resources[0].providers[0].secretbox.keys.map(({ name, secret }) => `${name.slice('key-'.length)} ${secret}`) ?? [];
}

const pemBlocksIn = (text: string): string[] => text.match(/-----BEGIN [A-Z ]+-----[^-]+-----END [A-Z ]+-----\n?/g) ?? [];
const certificatesIn = (text: string): string[] => pemBlocksIn(text).filter((pem) => unlessDamaged(() => new X509Certificate(pem).ca));
const publicKeysIn = (text: string): string[] =>
  pemBlocksIn(text).flatMap((pem) => unlessDamaged(() => publicKeyOf(Buffer.from(pem))) ?? []);

/** A damaged file on one host does not stop the recovery while another host has a good one. */
function unlessDamaged<T>(parse: () => T): T | undefined {
  try {
    return parse();
  } catch {
    return undefined;
  }
}

const secretRecord = ({ files }: Building, name: string, { generation, text }: { generation: number; text: string }): SecretRecord => ({
  generation,
  sha256: store(files, secretFile(name, generation), text),
});

/** Adds a file, and returns its sha256. */
function store(files: Map<string, Buffer>, name: string, text: string): string {
  files.set(name, Buffer.from(text));
  return sha256Of(text);
}
