import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { execa } from 'execa';
import { slipwayAt } from '../../helpers/earlier-release.ts';
import { testLab, WITH_PACKAGES, type TestLab } from '../../helpers/lab.ts';
import { startServer } from '../../helpers/server-pod.ts';
import { readSecret, storeSecret } from '../../helpers/stored-secret.ts';
import { atVersion } from '../../helpers/versions.ts';

describe('a cluster that commit 6b6f7f8f installed and backed up', () => {
  let lab: TestLab;

  beforeAll(async () => {
    const program = await slipwayAt('6b6f7f8f');
    lab = await testLab('earlier', { hosts: 2, flags: ['--offline', ...WITH_PACKAGES] });
    const earlier = (...args: string[]) => execa(process.execPath, [program, ...args], { cwd: lab.directory, stdin: 'ignore' });
    const identity = await generateX25519Identity();
    await writeFile(join(lab.directory, 'key.txt'), `${identity}\n`);
    const file = join(lab.directory, 'cluster.yaml');
    await writeFile(file, atVersion(await readFile(file, 'utf8'), '1.37.3'));
    await earlier('apply', '--yes');
    await storeSecret(lab, 'from the earlier release');
    await earlier('backup', '--output', 'earlier.backup', '--recipient', await identityToRecipient(identity));
  });
  afterAll(() => lab.down());

  test('is brought up to date by apply without restarting a pod, or a daemon whose version stays, and passes verify', async () => {
    await startServer(lab, 'workload');
    const running = async () => [
      await lab.everywhere('systemctl show -P MainPID etcd kube-apiserver kubelet flanneld kube-proxy'),
      await lab.kubectl('get pod workload -o jsonpath={.status.containerStatuses[0].containerID}'),
    ];
    const before = await running();
    await lab.ok('artifacts', 'lock');
    await lab.ok('apply', '--yes');
    await lab.ok('verify');
    await lab.ok('plan', '--detailed-exitcode');
    expect(await running()).toEqual(before);
    expect(await readSecret(lab)).toBe('from the earlier release');
  });

  test.each([
    [
      'HOST_RECORDS_TOO_NEW',
      (version: number) => lab.on('w-1', `sed -i 's/"version": [0-9]*/"version": ${version}/' /var/lib/slipway/state.json`),
    ],
    [
      'CLUSTER_RECORDS_TOO_NEW',
      (version: number) => lab.kubectl(`-n kube-system patch configmap slipway-cluster -p '{"data":{"format":"${version}"}}'`),
    ],
  ])('is refused with %s once a newer release has written its records', async (code, setVersion) => {
    await setVersion(2);
    const results = [await lab.slipway('apply', '--yes'), await lab.slipway('reset', '--confirm', lab.name)];
    await setVersion(1);
    for (const { exitCode, stderr } of results) expect([exitCode, stderr]).toEqual([5, expect.stringContaining(`[${code}]`)]);
  });

  test('is restored from that backup', async () => {
    await lab.kubectl('delete secret stored');
    await lab.ok('restore', 'earlier.backup', '--identity', 'key.txt', '--confirm', lab.name);
    expect(await readSecret(lab)).toBe('from the earlier release');
    await lab.ok('verify');
  });
});
