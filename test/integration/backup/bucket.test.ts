import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { execa } from 'execa';
import { DIRECTORY } from '../../../src/components/backup.ts';
import { makePlan } from '../../../src/engine/plan.ts';
import { backup } from '../../../src/phases/backup.ts';
import { readBackupFiles } from '../../../src/verbs/open/backup-files.ts';
import { minioPrograms, startMinio, type Minio } from '../../helpers/minio.ts';
import { contextOf, only } from '../../unit/phases/context.ts';

const KEY = 'age1zvkyg2lqzraa2lnjvqej32nkuu0ues2s82hzrye869xeexvn73equnujwj';
/** All that the script runs. */
const COMMANDS = ['curl', 'cut', 'date', 'grep', 'head', 'mktemp', 'od', 'rm', 'sed', 'sha256sum', 'tail', 'tr'];
const programs = await minioPrograms();

(programs ? describe : describe.skip)('a bucket that hosts upload their backups to', () => {
  let directory: string;
  let minio: Minio;
  beforeAll(async () => {
    directory = await mkdtemp(join(tmpdir(), 'slipway-bucket-'));
    minio = await startMinio(programs!, { directory });
    await minio.mc('mb', 'm/spare');
  });
  afterAll(async () => {
    await minio.stop();
    await rm(directory, { recursive: true });
  });

  /** What a host would have, in a directory of its own; returns the script. */
  async function installed({
    bucket = 'spare',
    keep = 2,
    credentialsFile = minio.credentialsFile,
    endpoint = minio.endpoint,
  } = {}): Promise<string> {
    const { caFile } = minio;
    const s3 = JSON.stringify({ endpoint, bucket, prefix: 'clusters/prod', credentialsFile, caFile });
    const context = contextOf(`  backup: { recipients: [${KEY}], keep: ${keep}, to: [{ s3: ${s3} }] }`);
    const ownFiles = await readBackupFiles({ cluster: context.cluster, locate: () => ({}) });
    const own = await mkdtemp(join(directory, 'host-'));
    for (const { action } of makePlan(only(backup), { ...context, ownFiles }, {}).steps) {
      if (action.kind !== 'file' || !action.path.startsWith(`${DIRECTORY}/s3-1`)) continue;
      const bytes = 'text' in action.content ? action.content.text.replaceAll(DIRECTORY, own) : ownFiles.get(action.content.ref)!;
      await writeFile(action.path.replace(DIRECTORY, own), bytes, { mode: Number.parseInt(action.mode, 8) });
    }
    return join(own, 's3-1');
  }
  async function file(day: number, text = String(day)): Promise<string> {
    const path = join(directory, `prod-scheduled-202601${String(day).padStart(2, '0')}T030000Z.backup`);
    await writeFile(path, text);
    return path;
  }
  const names = async (): Promise<string[]> =>
    (await minio.mc('ls', '--json', 'm/spare/clusters/prod/')).split('\n').map((line) => (JSON.parse(line) as { key: string }).key);
  const nameOf = (day: number): string => `prod-scheduled-2026010${day}T030000Z.backup`;

  test('keeps those of another cluster of the same name, and the new one where the clock had been ahead', async () => {
    const script = await installed({ keep: 1 });
    const [lost, ahead, now] = ['20260101T030000Z-0a1b2c3d', '20990101T030000Z-4e5f6a7b', '20260102T030000Z-4e5f6a7b'].map(
      (middle) => `prod-scheduled-${middle}.backup`,
    );
    for (const name of [lost!, ahead!, now!]) {
      await writeFile(join(directory, name), 'x');
      await execa(script, [join(directory, name)]);
    }
    expect(await names()).toEqual([lost, now]);
    await minio.mc('rm', '--recursive', '--force', 'm/spare/');
  });

  test.each(['dash', 'bash', 'busybox'])('has the newest of them, and whatever else is there (%s)', async (shell) => {
    const script = await installed();
    await writeFile(join(directory, 'other'), 'x');
    await minio.mc('cp', join(directory, 'other'), 'm/spare/clusters/prod/prod-scheduled-by-hand');
    for (const day of [1, 2, 3]) {
      const { stdout } = await execa(shell, [...(shell === 'busybox' ? ['sh'] : []), script, await file(day)]);
      expect(stdout).toBe(`s3://spare/clusters/prod/${nameOf(day)}`);
    }
    expect(await names()).toEqual([nameOf(2), nameOf(3), 'prod-scheduled-by-hand']);
    await minio.mc('rm', '--recursive', '--force', 'm/spare/');
  });

  test('reports a backup that it has lost, and nothing about backups of other destinations', async () => {
    const script = await installed();
    const { stdout: url } = await execa(script, [await file(1)]);
    const check = async (path: string, by = script): Promise<string> => (await execa(by, ['--check', path])).stdout;
    expect(await check(url)).toBe('');
    await minio.mc('rm', '--recursive', '--force', 'm/spare/');
    expect([await check(url), await check(url.replace('spare', 'other'))]).toEqual([`gone ${url}`, '']);
    const lost = url.replace('spare', 'deleted');
    expect(await check(lost, await installed({ bucket: 'deleted' }))).toBe(`gone ${lost}`);
  });

  test('is asked by processes that have no key among their arguments', async () => {
    const shims = join(directory, 'shims');
    const log = join(directory, 'arguments');
    await mkdir(shims);
    for (const name of COMMANDS) {
      const { stdout: path } = await execa('sh', ['-c', 'command -v "$0"', name]);
      await writeFile(join(shims, name), `#!/bin/sh\nprintf '%s\\n' "${name} $*" >>${log}\nexec ${path} "$@"\n`, { mode: 0o700 });
    }
    const script = await installed();
    await execa('/bin/sh', [script, await file(1)], { env: { PATH: shims }, extendEnv: false });
    const told = await readFile(log, 'utf8');
    expect(told).toContain('curl -q');
    expect(told).not.toMatch(/s%cret|Signature|administrator/);
  });

  test('gives back what it was given, with the commands of the documentation', async () => {
    const text = 'x'.repeat(3_000_000);
    const path = await file(4, text);
    await execa('sh', [await installed(), path]);
    const page = await readFile('docs/backups.md', 'utf8');
    const command = /^curl .*--aws-sigv4.*$/m.exec(page)![0];
    const at = `${minio.endpoint}/spare/clusters/prod/${nameOf(4)}`;
    const own = command.replace(/https:\S+/, at).replace('--user KEY-ID', '--user "$KEY"');
    const { stdout } = await execa('sh', ['-c', `${own.replace(/ -O\b/, '')} --cacert ${minio.caFile}`], {
      env: { KEY: `administrator:${minio.secret}` },
    });
    expect(stdout === text).toBe(true);
  });

  test('keeps more than one page of names has', async () => {
    const many = join(directory, 'many');
    await mkdir(many);
    for (let n = 0; n < 1001; n++) await writeFile(join(many, `prod-scheduled-2025${String(n).padStart(4, '0')}T030000Z.backup`), 'x');
    await minio.mc('rm', '--recursive', '--force', 'm/spare/');
    await minio.mc('mirror', '--quiet', many, 'm/spare/clusters/prod/');
    await execa('sh', [await installed({ keep: 1001 }), await file(5)]);
    const left = await names();
    expect([left.length, left[0], left.at(-1)]).toEqual([1001, 'prod-scheduled-20250001T030000Z.backup', nameOf(5)]);
  });

  test('may be for a key that can write and nothing else', async () => {
    const policy = join(directory, 'policy.json');
    const statement = { Effect: 'Allow', Action: ['s3:PutObject'], Resource: ['arn:aws:s3:::spare/*'] };
    await writeFile(policy, JSON.stringify({ Version: '2012-10-17', Statement: [statement] }));
    await minio.mc('admin', 'policy', 'create', 'm', 'write', policy);
    await minio.mc('admin', 'user', 'add', 'm', 'writer', 'long-enough');
    await minio.mc('admin', 'policy', 'attach', 'm', 'write', '--user', 'writer');
    const credentialsFile = join(directory, 'writer');
    await writeFile(credentialsFile, '[default]\naws_access_key_id=writer\naws_secret_access_key=long-enough\n');
    const { stdout, stderr } = await execa('sh', [await installed({ credentialsFile, keep: 1 }), await file(6)]);
    expect(stdout).toMatch(/^s3:.*0106T030000Z\.backup$/);
    expect(stderr).toMatch(/^nothing is deleted: s3:\/\/spare\/clusters\/prod\/: AccessDenied: /);
  });

  test('says in one line why it takes none', async () => {
    const wrong = join(directory, 'wrong');
    await writeFile(wrong, '[default]\naws_access_key_id=administrator\naws_secret_access_key=something\n');
    const said = async (of: Parameters<typeof installed>[0]): Promise<string> => {
      const { exitCode, stderr } = await execa('sh', [await installed(of), await file(7)], { reject: false });
      return `${exitCode} ${stderr}`;
    };
    expect(await said({ bucket: 'gone' })).toMatch(/^1 s3:\/\/gone\/clusters\/prod\/: NoSuchBucket: The specified bucket does not exist$/);
    expect(await said({ credentialsFile: wrong })).toMatch(/^1 s3:.*: SignatureDoesNotMatch: .*$/);
    expect(await said({ endpoint: 'https://127.0.0.1:1' })).toMatch(/^1 s3:.*: curl: \(7\) .*$/);
  });
});
