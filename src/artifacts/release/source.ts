import { createReadStream } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import pLimit from 'p-limit';
import { SlipwayError, messageOf } from '../../base/errors.ts';
import { writeStream } from '../files.ts';
import { progressClock } from '../progress.ts';
import type { FetchOptions, Source, Wanted } from '../source.ts';
import type { Artefact } from '../types.ts';
import { isOurFault, unpack } from '../unpack.ts';
import { digestKey, digests as ofCatalogue } from './digests.ts';
import { download, type DownloadRequest } from './download.ts';
import { basicLogin } from './http.ts';
import { onMirror, publishedAt, type Download, type Pull } from './layout.ts';
import { publishedDigest, unusable } from './published.ts';
import { pull } from './registry.ts';
import { verifySignature } from './signature.ts';

export interface ReleaseOptions {
  /** A server that has every upstream site as a directory; missing: the sites themselves. */
  mirror?: string | undefined;
  /** Whom the mirror is asked as. */
  user?: string | undefined;
  /** Of that user; it is needed only when something is fetched. */
  password?: string | undefined;
  environment?: NodeJS.ProcessEnv | undefined;
  /** As RequestOptions.pausesMs. */
  pausesMs?: readonly number[] | undefined;
  /** What is known of artefacts before anybody is asked. Default: what comes with the catalogue. */
  digests?: Readonly<Record<string, string>> | undefined;
  /** Whether binaries that upstream signs must have that signature. */
  verifySignatures?: boolean | undefined;
}

type Expected = Pick<DownloadRequest, 'sha256' | 'saidBy'>;

/** More would only compete for the same link. */
const PARALLEL = 4;

/** Counts changes of how files are taken out of what was downloaded. */
const FORMAT = 'release 1';

/** Upstream's own binaries and images, with the digests that the catalogue has; where it has none, with the lock's, or those that upstream publishes. */
export function releaseSource(options: ReleaseOptions = {}): Source {
  const { mirror, environment = process.env, pausesMs, digests = ofCatalogue, verifySignatures = false } = options;
  const login = (): Record<string, string> | undefined => loginOf(options);
  const locate = (url: string): string => (mirror ? onMirror(url, mirror) : url);
  const sourceOf = (artefact: Artefact): string => {
    const place = publishedAt(artefact);
    return place.kind === 'download' ? locate(place.url) : `${mirror ? `${mirror} ` : ''}${place.reference}`;
  };

  const signatureOf = (place: Download | Pull): Download['signature'] =>
    verifySignatures && place.kind === 'download' ? place.signature : undefined;
  const expectedOf = (wanted: Wanted): Expected | undefined => {
    const sha256 = digests[digestKey(wanted.artefact)];
    return sha256 === undefined ? ofLock(wanted) : { sha256, saidBy: 'the Slipway catalog' };
  };

  return {
    identify: async ({ artefact }) => ({
      source: sourceOf(artefact),
      recipe: signatureOf(publishedAt(artefact)) ? `${FORMAT}, signed` : FORMAT,
      unpinned: digests[digestKey(artefact)] === undefined,
    }),
    async fetch(wanted, options) {
      const clock = progressClock(options, sourceOf);
      const turn = pLimit(PARALLEL);
      // The first failure stops the others; what they received is kept.
      const failed = new AbortController();
      const signal = options.signal ? AbortSignal.any([options.signal, failed.signal]) : failed.signal;
      const results = await Promise.allSettled(
        wanted.map(({ artefact, locked }) =>
          turn(async () => {
            signal.throwIfAborted();
            clock.started(artefact);
            const onBytes = (done: number, total?: number): void => clock.working(artefact, { bytes: { done, total } });
            const expected = expectedOf({ artefact, locked });
            const files = await fetchOne(artefact, expected, { options: { ...options, signal }, onBytes });
            await options.deliver({ artefact, source: sourceOf(artefact), files });
            clock.finished(artefact, expected ? undefined : 'not independently verified');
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

  async function fetchOne(artefact: Artefact, expected: Expected | undefined, task: Task): Promise<Record<string, string>> {
    const directory = join(task.options.directory, `${artefact.name}-${artefact.version}-${artefact.arch}`);
    await mkdir(directory);
    const place = publishedAt(artefact);
    if (place.kind === 'download') return fetchFiles(artefact, { place, expected, directory, task });
    const { signal, partial } = task.options;
    const blobs = join(directory, 'blobs');
    const archive = await pull({
      reference: place.reference,
      arch: artefact.arch,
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
    const path = join(directory, artefact.files[0]!);
    await pipeline(Readable.from(archive.read()), await writeStream(path), signal ? { signal } : {});
    return { [artefact.files[0]!]: path };
  }

  async function fetchFiles(
    artefact: Artefact,
    { place, expected, directory, task }: { place: Download; expected: Expected | undefined; directory: string; task: Task },
  ): Promise<Record<string, string>> {
    const { signal, partial } = task.options;
    const request = { signal, environment, headers: login(), pausesMs };
    const { sha256, saidBy } = expected ?? {
      sha256: await publishedDigest(artefact, { ...request, locate }),
      saidBy: locate(place.checksum.url),
    };
    const path = join(directory, 'download');
    await download({ ...request, url: locate(place.url), sha256, saidBy, path, partial, onBytes: task.onBytes });
    const signature = signatureOf(place);
    if (signature) await verifySignature(path, { ...request, url: locate(place.url), signature, locate });
    if (!place.members) return { [artefact.files[0]!]: path };

    const unpacked = join(directory, 'unpacked');
    await mkdir(unpacked);
    try {
      return await unpack(createReadStream(path), { compression: 'gzip', directory: unpacked, members: place.members, signal });
    } catch (error) {
      signal?.throwIfAborted();
      throw isOurFault(error) ? error : unusable(place.url, messageOf(error));
    }
  }
}

/** The lock has digests of files: that of a download only where it is the file itself, and not of one that was built. */
function ofLock({ artefact, locked }: Wanted): Expected | undefined {
  const place = publishedAt(artefact);
  if (place.kind !== 'download' || place.members || !locked || locked.source.startsWith('go:')) return undefined;
  const sha256 = locked.files[artefact.files[0]!];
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
