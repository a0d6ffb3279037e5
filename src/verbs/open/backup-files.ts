import { readFile } from 'node:fs/promises';
import { isSlipwayError, messageOf, SlipwayError, type Where } from '../../base/errors.ts';
import { hide } from '../../base/secrets.ts';
import type { LoadedCluster } from '../../config/parse.ts';
import type { OpenCluster } from './cluster.ts';

/**
 * Reads the local files that hosts need for scheduled backups, keyed by reference. Connects to no host. Throws BACKUP_FILE_UNREADABLE and
 * BACKUP_CREDENTIALS_INVALID (usage).
 */
export async function readBackupFiles({ cluster, locate }: Pick<LoadedCluster, 'cluster' | 'locate'>): Promise<Map<string, Buffer>> {
  const files = new Map<string, Buffer>();
  for (const [index, place] of (cluster.backup?.to ?? []).entries()) {
    if (typeof place === 'string') continue;
    const { credentialsFile, caFile } = place.s3;
    const at = (field: string): Where => locate(['spec', 'backup', 'to', index, 's3', field], false);
    files.set(`credentials:${index}`, accessKey(await read(credentialsFile, at('credentialsFile')), at('credentialsFile')));
    if (caFile !== undefined) files.set(`file:${index}`, await read(caFile, at('caFile')));
  }
  return files;
}

/** Like readBackupFiles, but only warns and returns no files if one is unreadable: future backups must not block a restore. */
export async function backupFilesIfThere(open: Pick<OpenCluster, 'cluster' | 'locate' | 'emit'>): Promise<Map<string, Buffer>> {
  return readBackupFiles(open).catch((error: unknown) => {
    if (!isSlipwayError(error) || error.code !== 'BACKUP_FILE_UNREADABLE') throw error;
    open.emit({
      code: 'warning',
      message: error.message,
      hint: 'hosts that have no access key yet write no backups to a bucket: put the file there, then slipway apply',
    });
    return new Map<string, Buffer>();
  });
}

async function read(path: string, where: Where): Promise<Buffer> {
  return readFile(path).catch((cause: unknown) => {
    throw new SlipwayError(`${path}, which the hosts need for their backups, cannot be read: ${messageOf(cause)}`, {
      code: 'BACKUP_FILE_UNREADABLE',
      category: 'usage',
      where,
      hint: 'Paths under spec.backup are relative to the directory of the cluster file.',
      cause,
    });
  });
}

/** Extracts only the default access key from a credentials file, for the hosts: one line for its id and one for its secret. */
function accessKey(bytes: Buffer, where: Where): Buffer {
  const all = bytes
    .toString()
    .split('\n')
    .map((line) => line.trim());
  const section = all.includes('[default]') ? all.slice(all.indexOf('[default]') + 1) : [];
  const next = section.findIndex((line) => line.startsWith('['));
  const lines = next === -1 ? section : section.slice(0, next);
  const valueOf = (name: string): string | undefined =>
    lines.flatMap((line) => (line.slice(0, line.indexOf('=')).trim() === name ? [line.slice(line.indexOf('=') + 1).trim()] : []))[0];
  const [id, secret] = [valueOf('aws_access_key_id'), valueOf('aws_secret_access_key')];
  if (secret) hide(secret);
  const refuse = (message: string, hint: string): SlipwayError =>
    new SlipwayError(message, { code: 'BACKUP_CREDENTIALS_INVALID', category: 'usage', where, hint });
  if (!id || !secret || /["\\\s]/.test(id))
    throw refuse(
      'there is no access key in the credentials file',
      'It needs three lines: [default], aws_access_key_id = ..., aws_secret_access_key = ...',
    );
  if (valueOf('aws_session_token') !== undefined)
    throw refuse(
      'this access key is a temporary session key and will expire',
      'Create a long-lived key for a user with no other permissions.',
    );
  return Buffer.from(`${id}\n${secret}\n`);
}
