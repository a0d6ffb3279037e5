import { basename } from 'node:path';
import { SlipwayError } from '../../base/errors.ts';
import { architectureOf } from '../platform.ts';
import type { Artifact } from '../types.ts';
import { withRetries } from './download.ts';
import { getText, type RequestOptions } from './http.ts';
import { digestIn, publishedAt, type Download } from './layout.ts';
import { manifestOf } from './registry.ts';

export interface PublishedOptions extends RequestOptions {
  /** Rewrites the URLs of the sites, e.g. to a mirror. */
  locate: (url: string) => string;
  /** The digest to compare with. If it matches an image's index, the index digest is returned. */
  known?: string | undefined;
}

/** The sha256 that the artifact's site publishes for the download or the image manifest. Throws like `download`. */
export async function publishedDigest(artifact: Artifact, options: PublishedOptions): Promise<string> {
  const place = publishedAt(artifact);
  if (place.kind === 'download') return checksumOf(place, options);
  const { sha256, indexSha256 } = await manifestOf({ ...options, reference: place.reference, arch: architectureOf(artifact) });
  return indexSha256 !== undefined && indexSha256 === options.known ? indexSha256 : sha256;
}

async function checksumOf({ url, checksum }: Download, options: PublishedOptions): Promise<string> {
  const address = options.locate(checksum.url);
  const text = await withRetries(() => getText(address, options), options);
  const digest = digestIn(text, checksum.form, basename(url));
  if (digest) return digest;
  throw unusable(address, `no sha256 of ${basename(url)} in:\n${text.slice(0, 500)}`);
}

export function unusable(url: string, evidence: string): SlipwayError {
  return new SlipwayError(`${url} has unexpected content`, {
    code: 'ARTIFACT_DOWNLOAD_INVALID',
    category: 'failed',
    evidence,
    hint: 'A proxy or a mirror may answer with a page of its own. Check it, or set spec.artifacts.source to another source.',
  });
}
