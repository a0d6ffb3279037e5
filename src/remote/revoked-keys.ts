import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { keyType } from './known-hosts.ts';

/**
 * Whether a RevokedHostKeys file contains one of these keys. The file is a list of public keys, or a KRL, which is checked with ssh-keygen.
 * Throws if it cannot be read.
 */
export async function hasRevoked(file: string, keys: readonly Buffer[]): Promise<boolean> {
  const data = await readFile(file);
  const wanted = keys.map((key) => key.toString('base64'));
  if (data.toString('latin1', 0, 8) !== 'SSHKRL\n\0') {
    return data
      .toString('latin1')
      .split('\n')
      .some((line) => !line.trimStart().startsWith('#') && line.split(/\s/).some((word) => wanted.includes(word)));
  }
  const { execa } = await import('execa');
  const directory = await mkdtemp(join(tmpdir(), 'slipway-revoked-'));
  try {
    const files = wanted.map((_, i) => join(directory, `${i}.pub`));
    for (const [i, key] of keys.entries()) await writeFile(files[i]!, `${keyType(key)} ${wanted[i]}\n`);
    const { exitCode, stdout, stderr } = await execa('ssh-keygen', ['-Q', '-f', file, ...files], { reject: false, stdin: 'ignore' });
    if (exitCode === 0) return false;
    if (/: REVOKED$/m.test(stdout)) return true;
    throw new Error(stderr || 'ssh-keygen cannot be run');
  } finally {
    await rm(directory, { recursive: true });
  }
}
