import { writeFile } from 'node:fs/promises';
import { execa } from 'execa';
import { SlipwayError } from '../../base/errors.ts';
import { withRetries } from './download.ts';
import { getText } from './http.ts';
import type { Signature } from './layout.ts';
import type { PublishedOptions } from './published.ts';

export interface SignedFile extends PublishedOptions {
  /** Where the file came from, for messages. */
  url: string;
  signature: Signature;
}

/**
 * Verifies a file's signature with cosign. The files that upstream publishes do not prove when it was signed; cosign looks that up in
 * sigstore's transparency log and knows its trust roots. Throws ARTIFACT_SIGNATURE_INVALID (refused), ARTIFACT_TOOL_MISSING (failed), and
 * what `download` throws.
 */
export async function verifySignature(path: string, { url, signature, locate, ...options }: SignedFile): Promise<void> {
  for (const part of ['signature', 'certificate'] as const)
    await writeFile(`${path}.${part}`, await withRetries(() => getText(locate(signature[part]), options), options));
  const { environment, signal } = options;
  const result = await execa(
    'cosign',
    [
      'verify-blob',
      ...['--signature', `${path}.signature`, '--certificate', `${path}.certificate`],
      ...['--certificate-identity', signature.identity, '--certificate-oidc-issuer', signature.issuer],
      path,
    ],
    {
      reject: false,
      stdin: 'ignore',
      ...(environment ? { env: environment, extendEnv: false } : {}),
      ...(signal ? { cancelSignal: signal } : {}),
    },
  );
  signal?.throwIfAborted();
  if (result.exitCode === 0) return;
  if (result.code === 'ENOENT')
    throw new SlipwayError('cosign is not installed on this machine', {
      code: 'ARTIFACT_TOOL_MISSING',
      category: 'failed',
      hint: 'Install it (https://docs.sigstore.dev/cosign/system_config/installation/), or take spec.artifacts.verifySignatures out of the cluster file.',
    });
  throw new SlipwayError(`${url} does not have the signature of ${signature.identity}`, {
    code: 'ARTIFACT_SIGNATURE_INVALID',
    category: 'refused',
    evidence: result.stderr.trim().split('\n').slice(-10).join('\n'),
    hint: 'See what cosign says. It asks rekor.sigstore.dev and tuf-repo-cdn.sigstore.dev, which must be reachable; if they are, do not use this file.',
  });
}
