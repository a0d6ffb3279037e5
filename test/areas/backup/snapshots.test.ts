import { readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { powerOff } from '../../../src/lab/index.ts';
import type { ClusterStatus } from '../../../src/verbs/status.ts';
import { installedLab } from '../../helpers/installed-lab.ts';
import type { TestLab } from '../../helpers/lab.ts';

const SNAPSHOTS = '/var/lib/slipway/snapshots';

describe('a cluster with default settings', () => {
  let lab: TestLab;
  let clusterFile: string;
  let text: string;
  beforeAll(async () => {
    lab = await installedLab('pair');
    clusterFile = join(lab.directory, 'cluster.yaml');
    text = (await readFile(clusterFile, 'utf8')).trimEnd();
  });
  afterAll(() => lab.down());

  /** The errors that `status` reports; its exit code must agree. */
  async function errors(): Promise<string[]> {
    const { exitCode, stdout } = await lab.slipway('status', '--exit-code', '-o', 'json');
    const found = (JSON.parse(stdout) as ClusterStatus).problems.flatMap(({ severity, what }) => (severity === 'error' ? [what] : []));
    expect([exitCode, found]).toEqual([found.length > 0 ? 2 : 0, found]);
    return found;
  }

  test('takes a local snapshot for root alone when its timer fires, and the next in twelve hours', async () => {
    expect(await lab.on('cp-1', `ls ${SNAPSHOTS} 2>/dev/null || :`)).toBe('');
    await lab.kubectl('create secret generic hidden --from-literal=word=found');
    const timer = await lab.on(
      'cp-1',
      `mkdir /run/systemd/system/slipway-snapshot.timer.d
printf '[Timer]\\nOnBootSec=1s\\nRandomizedDelaySec=0\\nAccuracySec=1s\\n' >/run/systemd/system/slipway-snapshot.timer.d/now.conf
systemctl daemon-reload; systemctl restart slipway-snapshot.timer
timeout 120 sh -c 'until ls ${SNAPSHOTS}/*.db >/dev/null 2>&1 && [ $(systemctl is-active slipway-snapshot) = inactive ]; do sleep 0.2; done' || journalctl -u slipway-snapshot
systemctl show -P TimersMonotonic slipway-snapshot.timer`,
    );
    expect(timer).toMatch(/OnUnitActiveUSec=12h ; next_elapse=\S+/);
    expect(await lab.on('cp-1', `stat -c '%a %U' ${SNAPSHOTS} ${SNAPSHOTS}/*`)).toBe('700 root\n600 root');
    const { stdout } = await lab.ok('status', '--exit-code');
    expect(stdout).toMatch(/^Last local etcd snapshot: .* ago, cp-1-\d{8}T\d{6}Z-v[\d.]+\nNo off-host backup destination/m);
  });

  test('reports a snapshot that has vanished, and one that would have filled the disk', async () => {
    await lab.on('cp-1', `mount -t tmpfs -o size=64m none ${SNAPSHOTS}`);
    expect(await errors()).toEqual([`the last local etcd snapshot is missing from ${SNAPSHOTS}`]);
    await expect(lab.on('cp-1', 'systemctl start slipway-snapshot')).rejects.toThrow();
    expect(await errors()).toEqual([expect.stringMatching(/ago failed: not enough disk space/)]);
    // They share a working directory: one waits for the other.
    await lab.on('cp-1', `umount ${SNAPSHOTS}; /etc/slipway/snapshots/run & systemctl start slipway-snapshot && wait $!`);
  });

  test('is restored from the newest snapshot after etcd lost its data, without the pending edit and the host that was removed since', async () => {
    await lab.kubectl('create configmap later');
    await powerOff({ name: lab.name, host: 'w-1' });
    // Until its lease has expired, the node counts as alive.
    await lab.kubectl('wait --for=condition=Ready=Unknown node/w-1 --timeout=180s');
    await lab.ok('remove', 'w-1', '--dead', '--yes');
    text = (await readFile(clusterFile, 'utf8')).trimEnd();
    await writeFile(clusterFile, `${text}\n  components: { kube-scheduler: { args: { v: "3" } } }\n`);
    await lab.on('cp-1', 'systemctl stop etcd; rm -rf /var/lib/etcd/*');

    const { stderr } = await lab.ok('restore', '--snapshot', '--confirm', lab.name);
    expect(stderr).toMatch(/\(selected\)[^]*and is healthy[^]*more steps?: run slipway apply/);
    expect(await lab.kubectl('get secret hidden -o go-template="{{.data.word | base64decode}}"')).toBe('found');
    expect(await lab.kubectl('get configmap later --ignore-not-found')).toBe('');
    expect(await lab.kubectl('get nodes -o name')).toBe('node/cp-1');
    expect(await lab.kubectl('-n kube-system get configmap slipway-nodes -o jsonpath={.data.w-1}')).toBe('!removed');
    expect(await lab.on('cp-1', 'systemctl cat kube-scheduler')).not.toContain('--v=3');
  });

  describe('and scheduled backups', () => {
    let recipient: string;
    const applyWith = async (settings: string): Promise<string> => {
      await writeFile(clusterFile, `${text}\n  backup: { recipients: [${recipient}], ${settings} }\n`);
      return (await lab.ok('apply', '--yes')).stderr;
    };
    beforeAll(async () => {
      const identity = await generateX25519Identity();
      await writeFile(join(lab.directory, 'key.txt'), `${identity}\n`);
      recipient = await identityToRecipient(identity);
      Object.assign(lab.env, { SLIPWAY_STATE_PASSPHRASE: 'staple battery horse correct' });
      await lab.ok('state', 'encrypt');
    });

    test('is unhealthy while they cannot run or have failed, until an apply fixes the cause', async () => {
      expect(await applyWith('to: [/mnt/gone], schedule: "2020-01-01"')).toContain('/mnt/gone does not exist');
      await expect(lab.on('cp-1', 'systemctl start slipway-backup')).rejects.toThrow();
      expect(await errors()).toEqual([
        expect.stringMatching(/ago failed: \/mnt\/gone is not there/),
        expect.stringContaining('has no future date'),
        'the backup destination /mnt/gone does not exist',
      ]);
      await applyWith('schedule: yearly UTC');
      expect(await errors()).toEqual([]);
      expect(await applyWith('schedule: yearly UTC')).toContain('Nothing to change');
    });

    test('is unhealthy when the last one has vanished or is overdue', async () => {
      await lab.on('cp-1', 'mv /var/backups/slipway/*.backup /root/; sed -i "s/^[0-9]*/1700000000/" /var/lib/slipway/backup/success');
      expect(await errors()).toEqual([
        expect.stringMatching(/due \d+ days ago was not made/),
        expect.stringContaining('missing or incomplete'),
      ]);
    });

    test('gets its state directory back encrypted', async () => {
      const state = join(lab.directory, `${lab.name}.state`);
      await rm(state, { recursive: true });
      Object.assign(lab.env, { SLIPWAY_STATE_PASSPHRASE: '' });
      expect(await lab.slipway('state', 'pull', '--identity', 'key.txt')).toMatchObject({
        stderr: expect.stringContaining('[PASSPHRASE_NEEDED]'),
      });
      Object.assign(lab.env, { SLIPWAY_STATE_PASSPHRASE: 'another passphrase' });
      await lab.ok('state', 'pull', '--identity', 'key.txt');
      expect((await readdir(join(state, 'secrets'))).filter((name) => !name.endsWith('.age'))).toEqual([]);
    });
  });
});
