import { rootCertificates } from 'node:tls';
import * as z from 'zod';
import { messageOf, SlipwayError } from '../../base/errors.ts';
import { parseJson } from '../../base/json.ts';
import { readLimited } from '../../base/read-limited.ts';
import { hide } from '../../base/secrets.ts';
import { size } from '../../base/words.ts';
import { MAX_FILE_BYTES } from '../../config/input-limits.ts';
import type { RegistryAccess } from '../../config/addon-sources.ts';

export interface Login {
  username: string;
  password: string;
}

const entrySchema = z.object({ auth: z.string().optional(), username: z.string().optional(), password: z.string().optional() });
const credentialsSchema = z.union([
  z.object({ auths: z.record(z.string(), entrySchema) }),
  z.object({ credHelpers: z.record(z.string(), z.string()) }).transform(() => ({ auths: {} })),
]);

/** A file that an add-on's entry names in `field`. Throws ADDON_FILE_UNREADABLE (usage). */
export function readNamedFile(path: string, field: string): Buffer {
  try {
    const bytes = readLimited(path, MAX_FILE_BYTES);
    if (bytes) return bytes;
    throw new Error(`it is larger than ${size(MAX_FILE_BYTES)}`);
  } catch (error) {
    throw unreadable(path, field, messageOf(error));
  }
}

/** The CA of `caFile` and the public ones, as PEM: an add-on may use private and public servers. Throws ADDON_FILE_UNREADABLE (usage). */
export function trustedCas({ caFile }: RegistryAccess): string | undefined {
  if (caFile === undefined) return undefined;
  const pem = readNamedFile(caFile, 'caFile').toString();
  if (!pem.includes('-----BEGIN CERTIFICATE-----')) throw unreadable(caFile, 'caFile', 'it has no PEM certificate');
  return [pem, ...rootCertificates].join('\n');
}

/** The login that the credentials file has for a host, such as `registry.example.com:5000`. Throws ADDON_FILE_UNREADABLE (usage). */
export function loginFor(host: string, { credentialsFile }: RegistryAccess): Login | undefined {
  if (credentialsFile === undefined) return undefined;
  const credentials = parseJson(readNamedFile(credentialsFile, 'credentialsFile').toString(), credentialsSchema);
  if (!credentials) throw unreadable(credentialsFile, 'credentialsFile', 'it is not JSON with the key auths, as docker login writes it');
  const auths: Record<string, z.output<typeof entrySchema>> = credentials.auths;
  const entry = Object.entries(auths).find(([key]) => hostOf(key) === host)?.[1];
  const pair = entry?.auth ? Buffer.from(entry.auth, 'base64').toString() : entry?.password && `${entry.username ?? ''}:${entry.password}`;
  if (!pair) return undefined;
  const [username = '', ...rest] = pair.split(':');
  const password = rest.join(':');
  for (const secret of [pair, password]) hide(secret);
  return { username, password };
}

/** Docker writes some keys as URLs, and Docker Hub's as `https://index.docker.io/v1/`. */
const hostOf = (key: string): string =>
  key
    .replace(/^https?:\/\//, '')
    .split('/')[0]!
    .replace(/^(?:index|registry-1)\.docker\.io$/, 'docker.io');

const unreadable = (path: string, field: string, why: string): SlipwayError =>
  new SlipwayError(`the ${field} ${path} cannot be read: ${why}`, {
    code: 'ADDON_FILE_UNREADABLE',
    category: 'usage',
    where: { file: path },
    hint: 'Paths under spec.addons are relative to the directory of the cluster file.',
  });
