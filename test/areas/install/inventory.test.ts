import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { readLock } from '../../../src/artifacts/lock-file.ts';
import { requireRecord } from '../../../src/lab/record.ts';
import { testLab, WITH_PACKAGES, type TestLab } from '../../helpers/lab.ts';

/** Not the default, and quick to build. */
const RUNC = '1.5.2';

let lab: TestLab;
beforeAll(async () => {
  lab = await testLab('inventory', { hosts: 3, flags: ['--offline', ...WITH_PACKAGES] });
});
afterAll(() => lab.down());

test('a Kubespray inventory with etcd on its workers becomes a cluster with the same roles', async () => {
  const { hosts } = await requireRecord(lab.name);
  await writeFile(
    join(lab.directory, 'hosts.ini'),
    `${hosts.map(({ name, address }) => `${name} ansible_host=${address}`).join('\n')}
[kube_control_plane]
cp-1
[kube_node]
w-[1:2]
[etcd:children]
kube_control_plane
kube_node
[all:vars]
ansible_user=root
ansible_ssh_private_key_file=id_ed25519
`,
  );
  const { stderr } = await lab.ok('init', '--yes', '--force', '--name', lab.name, '--host', 'hosts.ini', '--known-hosts', 'known_hosts');
  expect(stderr).toMatch(/Roles, as in the host list:\n +control-plane, etcd +cp-1\n +etcd, worker +w-1, w-2\n/);
  await lab.ok('apply', '--yes');
  const active = 'active\nactive';
  expect(await lab.everywhere('systemctl is-active etcd kubelet')).toEqual({ 'cp-1': active, 'w-1': active, 'w-2': active });
});

test('spec.artifacts.versions changes runc on the running cluster once the lock has its digest', async () => {
  const file = join(lab.directory, 'cluster.yaml');
  await writeFile(file, `${await readFile(file, 'utf8')}  artifacts: { versions: { runc: ${RUNC} } }\n`);
  expect(await lab.slipway('apply', '--yes')).toMatchObject({ exitCode: 5, stderr: expect.stringContaining('ARTIFACT_LOCK_OUTDATED') });
  await lab.ok('artifacts', 'lock');
  await lab.ok('apply', '--yes');
  const locked = (await readLock(join(lab.directory, 'cluster.lock'))).artifacts.find(
    ({ name, version }) => name === 'runc' && version === RUNC,
  );
  const installed = await lab.everywhere('sha256sum /opt/slipway/bin/runc | cut -c1-64');
  expect(Object.values(installed)).toEqual(Array(3).fill(locked!.files['runc']));
  await lab.ok('status', '--drift', '--exit-code');
});
