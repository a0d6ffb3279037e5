import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { ownVersion } from '../../../src/base/package-root.ts';
import { readyAgain, well } from '../../helpers/installed-lab.ts';
import { testLab, WITH_PACKAGES, type TestLab } from '../../helpers/lab.ts';
import { refused } from '../../helpers/refused.ts';

/** A bind mount stands in for the disk. */
const disk = (path: string): string => `mkdir -p ${path} /srv/disk${path}
echo '/srv/disk${path} ${path} none bind,nofail 0 0' >>/etc/fstab && systemctl daemon-reload`;

/** As where a file system has become too small. The overlays of containerd need the lab's /var. */
const LINKED = 'mkdir /var/data && cp -a /var/lib /var/data/lib && rm -rf /var/lib && ln -s /var/data/lib /var/lib';

/** Of the file system that the kubelet's directory is on, where `rm --one-file-system` sees no border. */
const VOLUME = `mkdir -p /var/data/volume /var/lib/kubelet/plugins/local && echo kept >/var/data/volume/file
mount --bind /var/data/volume /var/lib/kubelet/plugins/local`;

describe('hosts with disks of their own', () => {
  let lab: TestLab;
  beforeAll(async () => {
    lab = await testLab('soak-disks', { hosts: 3, flags: WITH_PACKAGES, env: { SLIPWAY_BACKUP_PASSPHRASE: 'a long enough passphrase' } });
    await lab.on('cp-1', disk('/var/lib/etcd'));
    await lab.on('w-1', disk('/var/lib/kubelet'));
    await lab.on('w-2', LINKED);
  });
  afterAll(() => lab.down());

  test('are refused while a disk is not mounted, or a link leads to it', async () => {
    const { exitCode, stderr } = await lab.slipway('apply', '--yes');
    expect(exitCode).toBe(5);
    expect(stderr).toContain('cp-1: the disk for /var/lib/etcd is not mounted');
    expect(stderr).toContain('w-1: the disk for /var/lib/kubelet is not mounted');
    expect(stderr).toContain('w-2: /var/lib is a symlink to /var/data/lib');
    await lab.everywhere('mount -a');
    await lab.ok('apply', '--yes', '--skip-check', 'directories');
  });

  test('get no data of etcd where a disk would hide them', async () => {
    await lab.ok('backup', '--output', 'all.backup');
    await lab.on('cp-1', 'systemctl stop var-lib-etcd.mount');
    await refused(lab, ['repair --yes', `restore ${lab.directory}/all.backup --confirm ${lab.name}`], { code: 'PREFLIGHT_DIRECTORIES' });
    await lab.on('cp-1', 'mount /var/lib/etcd');
    await lab.ok('repair', '--yes');
  });

  test('have a kubelet that starts on its disk, whatever lies below the mount point', async () => {
    await lab.on(
      'w-1',
      'systemctl stop kubelet; umount -l /var/lib/kubelet && cp -a /srv/disk/var/lib/kubelet/config.yaml /var/lib/kubelet',
    );
    expect(await lab.on('w-1', 'timeout 60 systemctl start kubelet; mountpoint /var/lib/kubelet')).toContain('is a mountpoint');
    await readyAgain(lab, 'w-1');
    await well(lab);
  });

  test('tell which Slipway has changed them, and an older one is refused', async () => {
    expect(Object.values(await lab.everywhere('cat /var/lib/slipway/version'))).toEqual(Array(3).fill(ownVersion()));
    await lab.on('w-1', 'echo 99.0.0 >/var/lib/slipway/version; echo "# newer" >>/var/lib/kubelet/config.yaml');
    await refused(lab, ['apply --yes', 'repair --yes'], { code: 'PREFLIGHT_SLIPWAY_VERSION' });
    await lab.ok('apply', '--yes', '--skip-check', 'slipway-version');
    expect((await lab.ok('plan')).stdout).toContain('Nothing to change');
  });

  test('are given back with what volumes hold, also behind a link', async () => {
    await lab.on('w-2', VOLUME);
    await lab.ok('reset', '--confirm', lab.name);
    expect(await lab.on('w-2', 'cat /var/data/volume/file; grep -c /lib/kubelet /proc/self/mounts; ls -d /var/data/lib/kubelet || :')).toBe(
      'kept\n0',
    );
  });
});
