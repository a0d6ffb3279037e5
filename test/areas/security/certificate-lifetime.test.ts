import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { setField } from '../../../src/config/edit.ts';
import type { CertificatesReport } from '../../../src/verbs/certificates.ts';
import { installedLab } from '../../helpers/installed-lab.ts';
import type { TestLab } from '../../helpers/lab.ts';

const STARTS =
  'systemctl show -P InvocationID etcd kube-apiserver kube-controller-manager kube-scheduler kubelet kube-proxy kube-router flanneld api-endpoint';

let lab: TestLab;
beforeAll(async () => {
  lab = await installedLab('pair');
});
afterAll(() => lab.down());

/** Days left of the certificates on hosts, except those that kubelets renew automatically. */
async function daysLeft(): Promise<number[]> {
  const { certificates } = JSON.parse((await lab.ok('certs', 'status', '-o', 'json')).stdout) as CertificatesReport;
  return certificates.flatMap(({ host, days, renewedBy }) => (host === 'operator' || renewedBy !== undefined ? [] : [days!]));
}

test('apply limits certificates to pki.certificateDays, and extends them to their CA without it, with no restart', async () => {
  const file = join(lab.directory, 'cluster.yaml');
  const text = await readFile(file, 'utf8');
  const starts = await lab.everywhere(STARTS);

  await writeFile(file, setField(text, ['spec', 'pki', 'certificateDays'], 365));
  await lab.ok('apply', '--yes');
  expect(Math.max(...(await daysLeft()))).toBeLessThanOrEqual(365);

  await writeFile(file, text);
  await lab.ok('apply', '--yes');
  expect(Math.min(...(await daysLeft()))).toBeGreaterThan(3600);
  expect(await lab.everywhere(STARTS)).toEqual(starts);
  expect((await lab.ok('apply', '--yes')).stderr).toContain('Nothing to change');
});
