import { mkdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import * as z from 'zod';
import { sha256Of } from '../../base/digest.ts';
import { SlipwayError } from '../../base/errors.ts';
import { parseJson } from '../../base/json.ts';
import { parseImage } from '../../config/references.ts';
import { layoutArchive, type Blob } from '../oci.ts';
import { bytesOf, bytesOfFile, type Bytes } from '../tar.ts';
import type { Architecture } from '../types.ts';
import { download, checksumMismatch, withRetries, type DownloadRequest } from './download.ts';
import { get, getText, readText, statusError, type RequestOptions } from './http.ts';

export interface ImageRequest extends RequestOptions {
  reference: string;
  arch: Architecture;
  /** Rewrites the URLs of the registry, e.g. to a mirror. */
  locate: (url: string) => string;
  /** The Authorization header for the registry itself, which is also sent to the token service that the registry names. */
  login?: string | undefined;
  /** The CAs to trust for the registry, its token service and its storage, as PEM. */
  ca?: string | undefined;
}

export interface PullRequest extends ImageRequest {
  /** The digest of the manifest for `arch`, or of the index that lists it. If omitted, the registry is trusted. */
  expected?: Pick<DownloadRequest, 'sha256' | 'saidBy'> | undefined;
  /** An empty directory for the blobs. */
  directory: string;
  partial: string;
  onBytes?: ((done: number) => void) | undefined;
}

const descriptorSchema = z.object({
  mediaType: z.string(),
  digest: z.string().regex(/^sha256:[0-9a-f]{64}$/),
  size: z.number().int().min(0),
});
const indexSchema = z.object({
  manifests: z.array(descriptorSchema.extend({ platform: z.object({ os: z.string(), architecture: z.string() }).optional() })),
});
const manifestSchema = z.object({ mediaType: z.string().optional(), config: descriptorSchema, layers: z.array(descriptorSchema) });

const tokenSchema = z.object({ token: z.string().optional(), access_token: z.string().optional() });

const INDEX = ['application/vnd.oci.image.index.v1+json', 'application/vnd.docker.distribution.manifest.list.v2+json'];
const MANIFEST = ['application/vnd.oci.image.manifest.v1+json', 'application/vnd.docker.distribution.manifest.v2+json'];

/**
 * Pulls an image for one architecture as an OCI archive (distribution-spec 1.1). Every blob is verified against its digest. The manifest is
 * verified against `expected`; without that, it is only as trustworthy as the connection, and the lock file then pins it. Throws like
 * `download`.
 */
export async function pull(request: PullRequest): Promise<Bytes> {
  const { text, sha256, indexSha256, value, headers } = await manifestOf(request);
  if (request.expected && ![sha256, indexSha256].includes(request.expected.sha256))
    throw checksumMismatch(request.reference, { ...request.expected, got: sha256 });
  const parsed = manifestSchema.safeParse(value);
  if (!parsed.success) throw invalid(request.reference, `its manifest is invalid: ${parsed.error.issues[0]!.message}`);
  const { config, layers, mediaType = MANIFEST[0]! } = parsed.data;

  await mkdir(request.directory, { recursive: true });
  const blobs: Blob[] = [];
  const total = { before: 0 };
  for (const descriptor of new Map([config, ...layers].map((entry) => [entry.digest, entry])).values()) {
    const path = join(request.directory, descriptor.digest.replace(':', '-'));
    await download({
      ...request,
      headers,
      url: request.locate(`${baseOf(request.reference)}/blobs/${descriptor.digest}`),
      sha256: descriptor.digest.slice('sha256:'.length),
      saidBy: `the manifest of ${request.reference}`,
      path,
      onBytes: (done) => request.onBytes?.(total.before + done),
    });
    total.before += descriptor.size;
    blobs.push({ descriptor, bytes: bytesOfFile(path, (await stat(path)).size) });
  }
  const manifest = { descriptor: { mediaType, digest: `sha256:${sha256}`, size: Buffer.byteLength(text) }, bytes: bytesOf(text) };
  return layoutArchive(request, manifest, blobs);
}

interface Manifest {
  text: string;
  sha256: string;
  /** The digest of the multi-platform index that lists this manifest, if there is one. */
  indexSha256?: string;
  value: unknown;
  /** Request headers, including the bearer token if the registry required one. */
  headers: Readonly<Record<string, string>>;
}

/** Fetches an image's manifest for one architecture, whether the tag points to it or to a multi-platform index. */
export async function manifestOf(request: ImageRequest): Promise<Manifest> {
  const headers: Record<string, string> = {
    ...request.headers,
    ...(request.login ? { authorization: request.login } : {}),
    accept: [...INDEX, ...MANIFEST].join(', '),
  };
  const top = await manifest(parseReference(request.reference).tag);
  const index = indexSchema.safeParse(top.value).data;
  if (!index) return top;
  const digest = index.manifests.find(({ platform }) => platform?.os === 'linux' && platform.architecture === request.arch)?.digest;
  if (!digest) throw invalid(request.reference, `it has no image for linux/${request.arch}`);
  return { ...(await manifest(digest)), indexSha256: top.sha256 };

  async function manifest(name: string): Promise<Manifest> {
    const url = request.locate(`${baseOf(request.reference)}/manifests/${name}`);
    const text = await withRetries(async () => {
      let reply = await get(url, { ...request, headers });
      const challenge = reply.headers['www-authenticate'] ?? '';
      if (reply.status === 401 && /^Bearer\b/i.test(challenge)) {
        reply.body.resume();
        headers['authorization'] = `Bearer ${await token(challenge, { ...request, registry: new URL(url) })}`;
        reply = await get(url, { ...request, headers });
      }
      if (reply.status !== 200) throw statusError(url, reply);
      return readText(new URL(url), reply);
    }, request);
    const sha256 = sha256Of(text);
    if (name.startsWith('sha256:') && `sha256:${sha256}` !== name) throw invalid(request.reference, `${name} does not match its digest`);
    try {
      return { text, sha256, value: JSON.parse(text), headers };
    } catch {
      throw invalid(request.reference, `${url} is not JSON`);
    }
  }
}

function baseOf(reference: string): string {
  const { host, repository } = parseReference(reference);
  return `https://${host}/v2/${repository}`;
}

/** `host` serves the registry's API; `tag` may be a digest. */
export function parseReference(reference: string): { host: string; repository: string; tag: string } {
  const image = parseImage(reference);
  if (!image) throw invalid(reference, 'it is not an image reference');
  return {
    host: image.registry === 'docker.io' ? 'registry-1.docker.io' : image.registry,
    repository: image.repository,
    tag: image.version,
  };
}

/**
 * Gets a token from the service that the registry names (distribution-spec, "token" authentication). A mirror's credentials are sent only
 * to that mirror.
 */
async function token(challenge: string, { registry, headers, login, ...options }: ImageRequest & { registry: URL }): Promise<string> {
  const parameters = new Map([...challenge.matchAll(/\b(\w+)="([^"]*)"/g)].map(([, name, value]) => [name!, value!]));
  const realm = parameters.get('realm');
  parameters.delete('realm');
  if (!realm) throw invalid(challenge, 'the registry requires an unsupported authentication method');
  const url = new URL(realm);
  for (const [name, value] of parameters) url.searchParams.set(name, value);
  const own = login && url.protocol === 'https:' ? { authorization: login } : undefined;
  const answer = parseJson(
    await getText(url.href, { ...options, headers: url.origin === registry.origin ? { ...headers, ...own } : own }),
    tokenSchema,
  );
  const found = answer?.token ?? answer?.access_token;
  if (!found) throw invalid(challenge, `${url.host} gave no token`);
  return found;
}

function invalid(reference: string, why: string): SlipwayError {
  return new SlipwayError(`The image ${reference} cannot be pulled: ${why}`, {
    code: 'ARTIFACT_IMAGE_INVALID',
    category: 'failed',
    hint: 'Check the registry or the mirror, or set spec.artifacts.source to another source.',
  });
}
