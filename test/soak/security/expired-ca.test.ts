import { mkdtemp, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { company } from '../../helpers/company.ts';
import { losePower, testLab, type TestLab } from '../../helpers/lab.ts';

const hosts = ['cp-1', 'cp-2', 'cp-3'];
const authorities = ['kubernetes', 'etcd', 'kubelet-client'];
/** Milliseconds in which the cluster is to be installed. */
const LASTS = 240_000;

let lab: TestLab;
beforeAll(async () => {
  lab = await testLab('soak-ended', { hosts: hosts.length, controlPlanes: hosts.length });
});
afterAll(() => lab.down());

test('authorities of a company that have ended are replaced, and the cluster is back with what it had', async () => {
  const acme = await company(await mkdtemp(join(lab.directory, 'acme-')));
  const ends = new Date(Date.now() + LASTS);
  for (const name of authorities) {
    const { certificate, key } = await acme.authority(name, { ends });
    await writeFile(join(lab.directory, 'ca.crt'), certificate);
    await writeFile(join(lab.directory, 'ca.key'), key);
    await lab.ok('certs', 'use-ca', name, '--cert', 'ca.crt', '--key', 'ca.key', '--yes');
  }
  await lab.ok('apply', '--yes');
  await lab.kubectl('create secret generic kept');
  await setTimeout(ends.getTime() + 1000 - Date.now());
  // Connections of before would last.
  await losePower(lab, ...hosts);

  expect((await lab.slipway('status')).stdout.split('\n')[0]).toMatch(/the (certificate .*|\S+ CA) expired on|a certificate has expired/);
  expect((await lab.slipway('certs', 'renew', '--yes')).stderr).toContain('[AUTHORITY_EXPIRED]');
  await lab.ok('certs', 'rotate-ca', ...authorities, '--yes');
  expect(await lab.kubectl('get secret kept -o name')).toBe('secret/kept');
  await lab.ok('verify');
  await lab.ok('certs', 'status');
  expect((await lab.ok('apply', '--yes')).stderr).toContain('Nothing to change');
});
