import { createReadStream } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import pLimit from 'p-limit';
import { SlipwayError, messageOf } from '../../base/errors.ts';
import { writeStream } from '../files.ts';
import { architectureOf } from '../platform.ts';
import { progressClock } from '../progress.ts';
import type { FetchOptions, Source, Wanted } from '../source.ts';
import type { Artifact } from '../types.ts';
import { isLocalFailure, unpack } from '../unpack.ts';
import { digestKey, digests as ofCatalog } from './digests.ts';
import { download, type DownloadRequest } from './download.ts';
import { basicLogin } from './http.ts';
import { onMirror, publishedAt, type Download, type Pull } from './layout.ts';
import { publishedDigest, unusable } from './published.ts';
import { pull } from './registry.ts';
import { verifySignature } from './signature.ts';

export interface ReleaseOptions {
  /** A server that has each upstream site as a directory. Default: the upstream sites. */
  mirror?: string | undefined;
  /** The user name for the mirror. */
  user?: string | undefined;
  /** That user's password. It is needed only when something is fetched. */
  password?: string | undefined;
  environment?: NodeJS.ProcessEnv | undefined;
  /** As RequestOptions.pausesMs. */
  pausesMs?: readonly number[] | undefined;
  /** The known digests of artifacts. Default: those that ship with the catalog. */
  digests?: Readonly<Record<string, string>> | undefined;
  /** Whether binaries that upstream signs must have that signature. */
  verifySignatures?: boolean | undefined;
}

type Expected = Pick<DownloadRequest, 'sha256' | 'saidBy'>;

/** More parallel downloads would only compete for the same link. */
const PARALLEL = 4;

/** The extraction format version. Increment it when the way files are extracted from downloads changes. */
const FORMAT = 'release 1';

/** Upstream binaries and images, verified against the catalog's digests, or else the lock file's, or else those that upstream publishes. */
export function releaseSource(options: ReleaseOptions = {}): Source {
  const { mirror, environment = process.env, pausesMs, digests = ofCatalog, verifySignatures = false } = options;
  const login = (): Record<string, string> | undefined => loginOf(options);
  const locate = (url: string): string => (mirror ? onMirror(url, mirror) : url);
  const sourceOf = (artifact: Artifact): string => {
    const place = publishedAt(artifact);
    return place.kind === 'download' ? locate(place.url) : `${mirror ? `${mirror} ` : ''}${place.reference}`;
  };

  const signatureOf = (place: Download | Pull): Download['signature'] =>
    verifySignatures && place.kind === 'download' ? place.signature : undefined;
  const expectedOf = (wanted: Wanted): Expected | undefined => {
    const sha256 = digests[digestKey(wanted.artifact)];
    return sha256 === undefined ? ofLock(wanted) : { sha256, saidBy: 'the Slipway catalog' };
  };

  return {
    identify: async ({ artifact }) => ({
      source: sourceOf(artifact),
      recipe: signatureOf(publishedAt(artifact)) ? `${FORMAT}, signed` : FORMAT,
      unpinned: digests[digestKey(artifact)] === undefined,
    }),
    async fetch(wanted, options) {
      const clock = progressClock(options, sourceOf);
      const turn = pLimit(PARALLEL);
      // The first failure stops the others; what they received is kept.
      const failed = new AbortController();
      const signal = options.signal ? AbortSignal.any([options.signal, failed.signal]) : failed.signal;
      const results = await Promise.allSettled(
        wanted.map(({ artifact, locked }) =>
          turn(async () => {
            signal.throwIfAborted();
            clock.started(artifact);
            const onBytes = (done: number, total?: number): void => clock.working(artifact, { bytes: { done, total } });
            const expected = expectedOf({ artifact, locked });
            const files = await fetchOne(artifact, expected, { options: { ...options, signal }, onBytes });
            await options.deliver({ artifact, source: sourceOf(artifact), files });
            clock.finished(artifact, expected ? undefined : 'not independently verified');
          }).catch((error: unknown) => {
            const first = !signal.aborted;
            failed.abort();
            throw first ? error : aborted();
          }),
        ),
      );
      const errors = results.flatMap((result) => (result.status === 'rejected' ? [result.reason as unknown] : []));
      if (errors.length > 0) throw errors.find((error) => (error as { code?: string }).code !== 'ABORTED') ?? errors[0];
    },
  };

  interface Task {
    options: FetchOptions;
    onBytes: (done: number, total?: number) => void;
  }

  async function fetchOne(artifact: Artifact, expected: Expected | undefined, task: Task): Promise<Record<string, string>> {
    const directory = join(task.options.directory, `${artifact.name}-${artifact.version}-${artifact.arch}`);
    await mkdir(directory);
    const place = publishedAt(artifact);
    if (place.kind === 'download') return fetchFiles(artifact, { place, expected, directory, task });
    const { signal, partial } = task.options;
    const blobs = join(directory, 'blobs');
    const archive = await pull({
      reference: place.reference,
      arch: architectureOf(artifact),
      expected,
      directory: blobs,
      partial,
      locate,
      signal,
      environment,
      headers: login(),
      pausesMs,
      onBytes: task.onBytes,
    });
    const path = join(directory, artifact.files[0]!);
    await pipeline(Readable.from(archive.read()), await writeStream(path), signal ? { signal } : {});
    return { [artifact.files[0]!]: path };
  }

  async function fetchFiles(
    artifact: Artifact,
    { place, expected, directory, task }: { place: Download; expected: Expected | undefined; directory: string; task: Task },
  ): Promise<Record<string, string>> {
    const { signal, partial } = task.options;
    const request = { signal, environment, headers: login(), pausesMs };
    const { sha256, saidBy } = expected ?? {
      sha256: await publishedDigest(artifact, { ...request, locate }),
      saidBy: locate(place.checksum.url),
    };
    const path = join(directory, 'download');
    await download({ ...request, url: locate(place.url), sha256, saidBy, path, partial, onBytes: task.onBytes });
    const signature = signatureOf(place);
    if (signature) await verifySignature(path, { ...request, url: locate(place.url), signature, locate });
    if (!place.members) return { [artifact.files[0]!]: path };

    const unpacked = join(directory, 'unpacked');
    await mkdir(unpacked);
    try {
      return await unpack(createReadStream(path), { compression: 'gzip', directory: unpacked, members: place.members, signal });
    } catch (error) {
      signal?.throwIfAborted();
      throw isLocalFailure(error) ? error : unusable(place.url, messageOf(error));
    }
  }
}

/**
 * The download's digest from the lock file. The lock has digests of extracted files, so this works only if the download is the file itself
 * and the entry is not from a Go build.
 */
function ofLock({ artifact, locked }: Wanted): Expected | undefined {
  const place = publishedAt(artifact);
  if (place.kind !== 'download' || place.members || !locked || locked.source.startsWith('go:')) return undefined;
  const sha256 = locked.files[artifact.files[0]!];
  return sha256 === undefined ? undefined : { sha256, saidBy: 'cluster.lock' };
}

/** Throws ENVIRONMENT_INVALID (usage) without the password. */
function loginOf({ mirror, user, password }: ReleaseOptions): Record<string, string> | undefined {
  if (user === undefined) return undefined;
  if (password) return { authorization: basicLogin(user, password) };
  throw new SlipwayError(`SLIPWAY_MIRROR_PASSWORD is not set, and ${mirror} is configured with the user ${user}`, {
    code: 'ENVIRONMENT_INVALID',
    category: 'usage',
    hint: 'Set it to the password or the token of that user.',
  });
}

function aborted(): SlipwayError {
  return new SlipwayError('The download was interrupted', { code: 'ABORTED', category: 'aborted' });
}
