import { existsSync } from 'node:fs';
import { SlipwayError } from '../../base/errors.ts';
import * as fields from '../../config/fields.ts';
import type { ClusterFileAnswers } from '../../config/render.ts';
import { LOCAL_BACKUPS } from '../../config/schema.ts';
import { back, type Back, type Prompter } from '../ask/prompter.ts';
import type { BackupAnswer, Known, Question } from './answers.ts';
import { completePath, expandHome, portablePath } from './files.ts';
import type { InitOptions } from './options.ts';

const DEFAULT_CREDENTIALS = '~/.aws/credentials';

/** `false`: no off-host backups. */
export const backupQuestion: Question<BackupAnswer | false> = {
  title: 'Off-host backups',
  always: true,
  given: backupFromFlags,
  propose: () => false,
  ask: askBackup,
  shown: (backup) => (backup ? `daily to ${backup.to}` : 'none'),
  why: () => 'A backup that is stored only on the hosts is lost with them. spec.backup can be added later.',
};

async function askBackup(prompter: Prompter, now: BackupAnswer | false | undefined, { home }: Known): Promise<BackupAnswer | false | Back> {
  let answer: Partial<BackupAnswer> = now || {};
  for (;;) {
    const to = await prompter.text({
      message: 'Off-host backup destination:',
      value: answer.to,
      hint: 'Enter skips. An NFS mount on the control planes (/mnt/backup), or an S3 bucket (https://SERVER/BUCKET)',
      check: (text) => (text === '' ? undefined : destinationProblem(text)),
    });
    if (to === back) return back;
    if (to === '') return false;
    answer = { ...answer, to };
    const credentialsFile = !isBucket(to)
      ? undefined
      : await prompter.text({
          message: 'File with the S3 access key:',
          default: answer.credentialsFile ?? DEFAULT_CREDENTIALS,
          hint: 'As aws configure writes it. The key is copied to the control planes: use one that is limited to this bucket',
          check: (text) => (existsSync(expandHome(text, home)) ? undefined : 'there is no such file'),
          complete: (word) => completePath(word, home),
        });
    if (credentialsFile === back) continue;
    const recipient = await prompter.text({
      message: 'Public key to encrypt backups with:',
      value: answer.recipient,
      hint: 'age-keygen -o backup.key prints it (age1...). Keep backup.key safe: nothing else opens the backups',
      check: recipientProblem,
    });
    if (recipient !== back) return { to, recipient, credentialsFile };
  }
}

/** Throws FLAG_INVALID (usage). */
export function backupFromFlags({ backupTo: to, backupRecipient: recipient, backupCredentials }: InitOptions): BackupAnswer | undefined {
  if ((to ?? recipient ?? backupCredentials) === undefined) return undefined;
  const invalid = (message: string): SlipwayError =>
    new SlipwayError(message, {
      code: 'FLAG_INVALID',
      category: 'usage',
      hint: 'For instance --backup-to /mnt/backup --backup-recipient age1...; age-keygen -o backup.key creates the key.',
    });
  if (to === undefined || recipient === undefined) throw invalid('scheduled backups need both --backup-to and --backup-recipient');
  // The values are not repeated: either might contain a secret by mistake.
  const [destination, key] = [destinationProblem(to), recipientProblem(recipient)];
  if (destination !== undefined) throw invalid(`--backup-to ${destination}`);
  if (key !== undefined) throw invalid(`--backup-recipient ${key}`);
  if (isBucket(to) !== (backupCredentials !== undefined))
    throw invalid('--backup-credentials is required for an S3 bucket, and only for that');
  return { to, recipient, credentialsFile: backupCredentials };
}

/** The `spec.backup` section for an answer. */
export function backupSection({ to, recipient, credentialsFile }: BackupAnswer, known: Known): NonNullable<ClusterFileAnswers['backup']> {
  const destination =
    credentialsFile === undefined
      ? withoutSlash(to)
      : { s3: { ...parseBucket(to), credentialsFile: portablePath(credentialsFile, known) } };
  return { recipients: [recipient], to: [destination] };
}

const isBucket = (to: string): boolean => /^https?:\/\//.test(to);
const withoutSlash = (to: string): string => to.replace(/\/$/, '');

function parseBucket(url: string): { endpoint: string; bucket: string; prefix?: string; region?: string } {
  const [scheme, , server = '', ...path] = withoutSlash(url).split('/');
  // AWS also allows the bucket in the host name (virtual-hosted style).
  const [, inName, service = server] = /^(.+)\.(s3[.-](?:[\w-]+\.)?amazonaws\.com)$/.exec(server) ?? [];
  const [bucket = '', ...folders] = inName === undefined ? path : [inName, ...path];
  const [, region] = /^s3[.-]([a-z]{2}-[a-z-]+-\d+)\./.exec(service) ?? [];
  return { endpoint: `${scheme}//${service}`, bucket, ...(folders.length > 0 && { prefix: folders.join('/') }), ...(region && { region }) };
}

function destinationProblem(to: string): string | undefined {
  if (to.startsWith('s3://')) return 'needs the server too, as in https://s3.eu-central-1.amazonaws.com/BUCKET';
  if (withoutSlash(to) === LOCAL_BACKUPS) return "is on the hosts' own disks; name a network mount or a bucket";
  if (!isBucket(to))
    return fields.hostDirectory.safeParse(withoutSlash(to)).success
      ? undefined
      : 'is neither an absolute path nor a URL such as https://SERVER/BUCKET';
  const { endpoint, bucket, prefix = '' } = parseBucket(to);
  const isValid =
    fields.s3Endpoint.safeParse(endpoint).success &&
    fields.bucket.safeParse(bucket).success &&
    fields.objectPrefix.safeParse(prefix).success;
  return isValid ? undefined : 'is not the URL of a bucket; write https://SERVER/BUCKET or https://SERVER/BUCKET/FOLDER';
}

const recipientProblem = (text: string): string | undefined => fields.recipient.safeParse(text).error?.issues[0]?.message;
