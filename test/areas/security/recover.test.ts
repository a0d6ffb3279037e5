import { readFile, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { pinnedImageTag } from '../../../src/artifacts/catalog.ts';
import { DAY } from '../../../src/base/time.ts';
import { PKI } from '../../../src/components/topology.ts';
import { testLab, WITH_PACKAGES, type TestLab } from '../../helpers/lab.ts';

/** Milliseconds: five hosts share this machine's cores with other suites. */
const THREE_ROLLING_UPDATES = 40 * 60_000;

let lab: TestLab;
let state: string;
let installation: string;

beforeAll(async () => {
  lab = await testLab('recover', { hosts: 5, controlPlanes: 3, flags: ['--offline', ...WITH_PACKAGES] });
  state = join(lab.directory, `${lab.name}.state`);
  installation = (await lab.ok('apply', '--yes')).stderr;
  await lab.kubectl('create secret generic kept --from-literal=password=correct-horse');
  await lab.kubectl(`create deployment shop --replicas=2 --image=${pinnedImageTag('image-coredns')} -- /coredns -dns.port 1053`);
  await lab.kubectl('rollout status deployment shop --timeout=180s');
});
afterAll(() => lab.down());

const pods = (): Promise<string> =>
  lab.kubectl(
    `get pods -l app=shop -o jsonpath='{range .items[*]}{.metadata.uid} {.status.containerStatuses[*].containerID} {.status.containerStatuses[*].restartCount}{"\\n"}{end}'`,
  );

test('the first apply says what to keep safe, and its certificates last for years', async () => {
  expect(installation).toContain(`Keep safe:\n  ${lab.name}.state/ has the CA keys`);
  const { certificates } = JSON.parse((await lab.ok('certs', 'status', '-o', 'json')).stdout) as {
    certificates: { ends: string; renewedBy?: string }[];
  };
  expect(certificates.filter(({ ends, renewedBy }) => renewedBy === undefined && Date.parse(ends) < Date.now() + 3600 * DAY)).toEqual([]);
});

test(
  'without its state directory, a cluster is taken over with the same Secret, tokens and pods',
  async () => {
    const before = await pods();
    const token = await lab.kubectl('create token default --duration=2h');
    const oldCa = await readFile(join(state, 'authorities/kubernetes.1.crt'), 'utf8');
    await rename(state, join(lab.directory, 'lost'));

    expect((await lab.ok('state', 'recover', '--yes')).stderr).toContain('Recovered in');

    await lab.ok('verify');
    expect(await lab.kubectl('get secret kept -o jsonpath={.data.password}')).toBe(btoa('correct-horse'));
    expect(await pods()).toBe(before);
    const asPod = `--kubeconfig=/dev/null --server=https://127.0.0.1:6443 --certificate-authority=${PKI}/ca.crt --token=${token}`;
    expect(await lab.kubectl(`${asPod} auth whoami`)).toContain('system:serviceaccount:default:default');
    const trusted = await lab.everywhere(`cat ${PKI}/*ca.crt`);
    expect(Object.keys(trusted).filter((host) => trusted[host]!.includes(oldCa.trim()))).toEqual([]);
    expect((await lab.ok('apply', '--yes')).stderr).toContain('Nothing to change');
    expect((await lab.ok('state', 'recover')).stderr).toContain('Nothing to recover');
  },
  THREE_ROLLING_UPDATES,
);

test('the lost state directory is refused when it turns up again', async () => {
  await rm(state, { recursive: true });
  await rename(join(lab.directory, 'lost'), state);
  expect((await lab.slipway('plan')).stderr).toContain('[CLUSTER_STATE_OUTDATED]');
});
