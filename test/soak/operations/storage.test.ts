import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { bootAfterLoss, testLab, type TestLab } from '../../helpers/lab.ts';

/** The node is its own server of NFS. */
const SERVER = `set -e
apt-get update -qq && DEBIAN_FRONTEND=noninteractive apt-get install -qq --no-install-recommends nfs-kernel-server >/dev/null 2>&1
mkdir -p /srv/export /mnt/theirs && echo kept >/srv/export/file
echo '/srv/export 127.0.0.1(rw,no_root_squash,no_subtree_check)' >/etc/exports && exportfs -r`;

const VOLUME = '/var/lib/kubelet/plugins/nfs/volume';

const MOUNT = `set -e
mkdir -p ${VOLUME}
for d in ${VOLUME} /mnt/theirs; do mount -t nfs -o vers=3,nolock,hard,nosharecache 127.0.0.1:/srv/export $d; done`;

/** A process in this slice that has written to `directory` what no server takes any more, and waits for one where no signal reaches it. */
const stranded = (directory: string, slice: string): string => `set -e
systemd-run --quiet --unit stranded --slice ${slice} sh -c 'exec 5>${directory}/written; iptables -w -I INPUT -p tcp --dport 2049 -j DROP; : >/run/cut; echo more >&5'
until [ -e /run/cut ] && grep -q '^State:.D' /proc/$(systemctl show -P MainPID stranded)/status; do sleep 0.2; done`;

describe('reset of a node whose server of NFS is gone', () => {
  let lab: TestLab;
  beforeAll(async () => {
    lab = await testLab('storage', { hosts: 2, flags: ['--vm', '1'] });
    await lab.on('w-1', SERVER);
  });
  afterAll(() => lab.down());

  const left = (): Promise<string> => lab.on('w-1', 'ls -d /var/lib/kubelet /var/lib/slipway 2>/dev/null; cat /srv/export/file');

  test('detaches its volumes, and does not wait for what others have to write', async () => {
    await lab.ok('apply', '--yes');
    await lab.on('w-1', `${MOUNT}\n${stranded('/mnt/theirs', 'system.slice')}`);
    await lab.ok('reset', '--confirm', lab.name);
    expect(await left()).toBe('kept');
    expect(await lab.on('w-1', 'awk \'$3 == "nfs" { print $2 }\' /proc/self/mounts')).toBe('/mnt/theirs');
  });

  test('says what to do about a pod that cannot end, and that helps', async () => {
    await bootAfterLoss(lab, 'w-1');
    await lab.ok('apply', '--yes');
    await lab.on('w-1', `${MOUNT}\n${stranded(VOLUME, 'kubepods.slice')}`);
    const { exitCode, stderr } = await lab.slipway('reset', '--confirm', lab.name);
    expect({ exitCode, stderr }).toEqual({ exitCode: 1, stderr: expect.stringContaining('reboot the host') });
    await bootAfterLoss(lab, 'w-1');
    await lab.ok('reset', '--confirm', lab.name);
    expect(await left()).toBe('kept');
  });
});
