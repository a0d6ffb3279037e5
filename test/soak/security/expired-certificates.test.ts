import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { killedAt, whenDone } from '../../helpers/apply.ts';
import { installedLab } from '../../helpers/installed-lab.ts';
import { losePower, type TestLab } from '../../helpers/lab.ts';
import { issuedAgo } from '../../helpers/old-certificates.ts';

describe('a renewal of certificates that have all ended brings the cluster back when it is run again', () => {
  let lab: TestLab;
  beforeEach(async () => {
    lab = await installedLab('pair');
    await issuedAgo(lab, 366);
    await losePower(lab, 'cp-1', 'w-1');
  });
  afterEach(() => lab.down());

  test.each([
    ['before hosts had the new ones', 'operator/issue-certificates/w-1'],
    ['when a daemon had its new one, and ran on with the old', 'w-1/api-endpoint/file/etc/kubernetes/pki/api-endpoint.crt'],
  ])('after it was killed %s', async (_, step) => {
    expect(await killedAt(lab, ['certs', 'renew', '--yes'], whenDone(step))).toBe('SIGKILL');
    const start = (): Promise<string> => lab.on('w-1', 'systemctl show -P InvocationID api-endpoint');
    const before = await start();
    await lab.ok('certs', 'renew', '--yes');
    expect(await start()).not.toBe(before);
    await lab.ok('verify');
    expect((await lab.ok('apply', '--yes')).stderr).toContain('Nothing to change');
  });
});
