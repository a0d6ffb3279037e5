import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { difference, FINGERPRINT } from '../../helpers/fingerprint.ts';
import { testLab, type TestLab } from '../../helpers/lab.ts';
import { withRoles } from '../../helpers/roles.ts';

describe('a cluster with etcd on a host of its own', () => {
  let lab: TestLab;
  let found: string;
  let spare: string;
  beforeAll(async () => {
    lab = await testLab('apart');
    const file = join(lab.directory, 'cluster.yaml');
    const text = await readFile(file, 'utf8');
    spare = /name: w-2, +address: ([\d.]+)/.exec(text)![1]!;
    await writeFile(file, withRoles(text, { 'cp-1': 'control-plane, worker', 'w-1': 'etcd', 'w-2': undefined }));
    found = await lab.on('w-1', FINGERPRINT);
  });
  afterAll(() => lab.down());

  test('is refused its control plane before its etcd', async () => {
    const { exitCode, stderr } = await lab.slipway('apply', '--yes', '--limit', 'cp-1');
    expect([exitCode, stderr]).toEqual([5, expect.stringMatching(/cp-1 cannot be installed without w-1: .* \[FOUNDERS_LEFT_OUT\]/)]);
    expect(await lab.on('cp-1', 'ls -d /opt/slipway 2>/dev/null || :')).toBe('');
  });

  test('is installed, etcd first, and its members are verified', async () => {
    expect((await lab.ok('apply', '--yes', '--limit', 'w-1')).stderr).not.toContain('kubectl get nodes');
    expect((await lab.ok('apply', '--yes')).stderr).toMatch(/^ok +etcd members are healthy.*: 1 member,/m);
    await lab.kubectl('create configmap kept --from-literal=n=1');
  });

  test('tells node_exporter when the certificates of that host end', async () => {
    const metrics = '/var/lib/node_exporter';
    const look = `mkdir -p ${metrics}/textfile_collector && systemctl start slipway-certificates && cat ${metrics}/*/*.prom && rm -r ${metrics}`;
    expect(await lab.on('w-1', look)).toMatch(/^slipway_certificate_end_seconds\{path=".*peer.crt"\} \d+$/m);
  });

  test('keeps its API and its objects when that host is replaced by another one, and gives it back as it was found', async () => {
    await lab.ok('join', 'w-2', '--address', spare, '--role', 'etcd', '--yes');
    await lab.ok('remove', 'w-1', '--yes');
    expect(await lab.kubectl("get configmap kept -o jsonpath='{.data.n}'")).toBe('1');
    expect((await lab.ok('apply', '--yes')).stderr).toContain('Nothing to change');
    expect(difference(found, await lab.on('w-1', FINGERPRINT))).toEqual([]);
  });
});
