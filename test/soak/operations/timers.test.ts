import { copyFile, readFile, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { execa } from 'execa';
import { requireRecord } from '../../../src/lab/record.ts';
import { testLab, type TestLab } from '../../helpers/lab.ts';
import { minioPrograms, startMinio, type Minio } from '../../helpers/minio.ts';

const programs = await minioPrograms();

let lab: TestLab;
let minio: Minio | undefined;
beforeAll(async () => {
  lab = await testLab('timers', { hosts: 1 });
  const { directory } = lab;
  const identity = await generateX25519Identity();
  await writeFile(join(directory, 'key.txt'), `${identity}\n`);
  let to = '/var/backups/slipway';
  if (programs) {
    minio = await startMinio(programs, { directory: join(directory, 'minio'), address: (await requireRecord(lab.name)).gateway });
    await minio.mc('mb', 'm/spare');
    for (const file of [minio.caFile, minio.credentialsFile]) await copyFile(file, join(directory, basename(file)));
    to = `{ s3: { endpoint: "${minio.endpoint}", bucket: spare, prefix: ${lab.name}, credentialsFile: credentials, caFile: public.crt } }`;
  }
  const file = join(directory, 'cluster.yaml');
  const backup = `  backup: { recipients: [${await identityToRecipient(identity)}], to: [${to}], keep: 2 }\n`;
  await writeFile(file, `${(await readFile(file, 'utf8')).trimEnd()}\n${backup}`);
  await lab.ok('apply', '--yes');
});
afterAll(async () => {
  await minio?.stop();
  await lab.down();
});

const status = async (): Promise<string> => (await lab.ok('status')).stdout;
const kept = async (): Promise<string[]> =>
  (await minio!.mc('ls', '--recursive', 'm/spare')).split('\n').map((line) => line.split('/').at(-1)!);

(programs ? test : test.skip)('backups go to a bucket, which has the newest, and tell when it is gone', async () => {
  for (let times = 0; times < 3; times++) await lab.on('cp-1', 'systemctl start slipway-backup');
  const [, newest] = await kept();
  expect(await kept()).toHaveLength(2);
  expect(await status()).toMatch(new RegExp(`^Last scheduled backup: \\d+ s ago, s3://spare/${lab.name}/${newest} by cp-1$`, 'm'));
  expect(await lab.on('cp-1', 'journalctl -u slipway-backup; systemctl cat slipway-backup')).not.toContain(minio!.secret);
  await minio!.mc('cp', `m/spare/${lab.name}/${newest}`, join(lab.directory, 'last.backup'));

  await minio!.mc('rb', '--force', 'm/spare');
  expect(await status()).toContain(`the last backup is missing or incomplete: s3://spare/${lab.name}/${newest}`);
  await expect(lab.on('cp-1', 'systemctl start slipway-backup')).rejects.toThrow();
  expect(await status()).toMatch(
    /cp-1: the backup of \d+ s ago failed: s3:\/\/spare\/\S+: NoSuchBucket: The specified bucket does not exist/,
  );
  expect(await lab.slipway('verify')).toMatchObject({ exitCode: 1, stdout: expect.stringContaining('NoSuchBucket') });
  await minio!.mc('mb', 'm/spare');
  await lab.on('cp-1', 'systemctl start slipway-backup');
  expect(await status()).not.toContain('failed');

  await lab.kubectl('create configmap later');
  await lab.ok('restore', 'last.backup', '--identity', 'key.txt', '--confirm', lab.name);
  expect(await lab.kubectl('get configmap later --ignore-not-found')).toBe('');
});

test('a control plane warns of a certificate that ends soon, until it is renewed', async () => {
  expect(await lab.on('cp-1', 'systemctl is-active slipway-certificates.timer')).toBe('active');
  const warning =
    /cp-1: CertificatesEndSoon: certificates that expire within 60 days: 1, the first is \/etc\/kubernetes\/pki\/extra.crt on 20/m;
  const own = [
    'req',
    '-x509',
    '-newkey',
    'ec',
    '-pkeyopt',
    'ec_paramgen_curve:prime256v1',
    '-nodes',
    '-keyout',
    '/dev/null',
    '-subj',
    '/CN=x',
  ];
  const { stdout: certificate } = await execa('openssl', [...own, '-days', '20']);
  await lab.on(
    'cp-1',
    `mkdir -p /var/lib/prometheus/node-exporter; echo '${certificate}' >/etc/kubernetes/pki/extra.crt; systemctl start slipway-certificates`,
  );
  expect(await status()).toMatch(warning);
  expect((await lab.ok('verify')).stdout).toContain('CertificatesEndSoon');
  expect(await lab.on('cp-1', 'cat /var/lib/prometheus/node-exporter/*.prom')).toMatch(
    /^slipway_certificate_end_seconds\{path="\S+extra.crt"\} \d+$/m,
  );
  await lab.on('cp-1', 'rm /etc/kubernetes/pki/extra.crt');
  await lab.ok('certs', 'renew', 'cp-1/etcd-peer', '--yes');
  expect(await status()).not.toContain('CertificatesEndSoon');
});
