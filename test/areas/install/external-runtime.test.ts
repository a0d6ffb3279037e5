import { appendFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { execa } from 'execa';
import { artifactsFor, componentVersions, imageReference } from '../../../src/artifacts/catalog.ts';
import { loadCluster } from '../../../src/config/load.ts';
import { requireHost, requireRecord } from '../../../src/lab/record.ts';
import { sshArguments } from '../../../src/lab/ssh.ts';
import { programOf } from '../../helpers/binaries.ts';
import { testLab, WITH_PACKAGES, type TestLab } from '../../helpers/lab.ts';

const HOME = '/srv/cri';
const SOCKET = '/run/own-cri/cri.sock';
const CTR = `${HOME}/ctr --address=${SOCKET} -n k8s.io`;

/** As an administrator would set it up, with the default CNI paths. A lab host cannot lower OOM scores. */
const startRuntime = (pause: string): string => `set -e
cat >${HOME}/config.toml <<END
version = 3
root = "/var/lib/containerd/own"
state = "/run/own-cri"
grpc.address = "${SOCKET}"
[plugins.'io.containerd.cri.v1.images'.pinned_images]
  sandbox = "${pause}"
[plugins.'io.containerd.cri.v1.runtime']
  restrict_oom_score_adj = true
[plugins.'io.containerd.cri.v1.runtime'.containerd.runtimes.runc]
  runtime_type = "io.containerd.runc.v2"
  options.SystemdCgroup = $([ -e /sys/fs/cgroup/cgroup.controllers ] && echo true || echo false)
END
systemd-run --unit=own-cri -p Type=notify -p Delegate=yes -p KillMode=process -E PATH=${HOME}:$PATH ${HOME}/containerd --config ${HOME}/config.toml`;

describe('a cluster with runtime.kind: external', () => {
  let lab: TestLab;
  let images: string[];
  let pause: string;
  const runtime = (): Promise<string> => lab.on('cp-1', `systemctl show -P InvocationID own-cri; sha256sum ${HOME}/config.toml`);

  beforeAll(async () => {
    lab = await testLab('own-cri', { hosts: 1, flags: ['--offline', ...WITH_PACKAGES] });
    const file = join(lab.directory, 'cluster.yaml');
    const kubernetesVersion = (await loadCluster(file)).cluster.kubernetes.version;
    await appendFile(file, `  runtime: { kind: external, socket: ${SOCKET} }\n`);
    const versions = componentVersions(kubernetesVersion);
    pause = imageReference('image-pause', versions.pause);
    images = [pause, imageReference('image-coredns', versions.coredns)];

    const record = await requireRecord(lab.name);
    const ssh = sshArguments(record, requireHost(record, 'cp-1'), 'root');
    const wanted = ['containerd', 'runc', 'image-pause', 'image-coredns'];
    for (const { name, files } of artifactsFor({ kubernetesVersion, arch: 'amd64' }).filter((one) => wanted.includes(one.name)))
      for (const each of files)
        await execa('ssh', [...ssh, `install -D /dev/stdin ${HOME}/${each}`], {
          inputFile: await programOf(name, each, kubernetesVersion),
        });
  });
  afterAll(() => lab.down());

  test('is refused while the runtime does not run', async () => {
    const { exitCode, stderr } = await lab.slipway('apply', '--yes');
    expect([exitCode, stderr]).toEqual([5, expect.stringContaining(`there is no socket at ${SOCKET}`)]);
  });

  test('is installed and verified without a change to the runtime', async () => {
    await lab.on('cp-1', `${startRuntime(pause)}\nfor image in ${HOME}/*.tar; do ${CTR} images import --local $image; done`);
    const before = await runtime();
    await lab.ok('apply', '--yes');
    await lab.ok('plan', '--detailed-exitcode');
    await lab.ok('verify');
    expect(await runtime()).toBe(before);
    expect(await lab.on('cp-1', 'ls /opt/slipway')).not.toMatch(/containerd|runc|image-/);
  });

  test('loses its pods in a reset, and the runtime keeps running with its images', async () => {
    const before = await runtime();
    await lab.ok('reset', '--confirm', lab.name);
    expect(await runtime()).toBe(before);
    expect(await lab.on('cp-1', `${CTR} containers ls -q; ls -d /opt/cni /opt/slipway 2>/dev/null || :`)).toBe('');
    expect((await lab.on('cp-1', `${CTR} images ls -q`)).split('\n')).toEqual(expect.arrayContaining(images));
  });
});
