import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { quote } from '../../../src/base/quote.ts';
import { LOCAL_ETCDCTL } from '../../../src/components/etcd.ts';
import { powerOff, powerOn } from '../../../src/lab/index.ts';
import { killedAt, watched, whenDone } from '../../helpers/apply.ts';
import { END_DEAD, mountDead } from '../../helpers/dead-mount.ts';
import { testLab, type TestLab } from '../../helpers/lab.ts';
import { refused } from '../../helpers/refused.ts';
import { atVersion, OLD } from '../../helpers/versions.ts';

const SERVERS = ['cp-1', 'cp-2', 'cp-3'];

const PASSPHRASE = 'correct horse battery staple';

describe('backups of three control planes', () => {
  let lab: TestLab;
  let clusterFile: string;
  beforeAll(async () => {
    const env = { SLIPWAY_BACKUP_PASSPHRASE: PASSPHRASE };
    lab = await testLab('soak-backup', { hosts: 3, controlPlanes: 3, env });
    const identity = await generateX25519Identity();
    await writeFile(join(lab.directory, 'key.txt'), `${identity}\n`);
    clusterFile = join(lab.directory, 'cluster.yaml');
    const backup = `  backup: { recipients: [${await identityToRecipient(identity)}], to: [/var/backups/slipway, /srv/backup], keep: 2 }\n`;
    await writeFile(clusterFile, `${(await readFile(clusterFile, 'utf8')).trimEnd()}\n${backup}`);
    await lab.ok('apply', '--yes');
    await lab.everywhere('mkdir /srv/backup');
  });
  afterAll(() => lab.down());

  const due = (hosts: readonly string[]): Promise<string[]> =>
    Promise.all(hosts.map((host) => lab.on(host, 'systemctl start slipway-backup; ls /srv/backup | wc -l')));
  const status = async (): Promise<string> => (await lab.ok('status')).stdout;
  const revision = async (): Promise<number> =>
    Number(/"revision":(\d+)/.exec(await lab.on('cp-2', `${LOCAL_ETCDCTL} get /load/1 -w json`))![1]);

  test('go to the default directory of every member and from one member to the other destination, and are pruned', async () => {
    const made = await due(SERVERS);
    expect(made.toSorted()).toEqual(['0', '0', '1']);
    const first = SERVERS[made.indexOf('1')]!;
    for (let more = 0; more < 2; more++) await due(SERVERS);
    expect(await lab.on(first, 'ls /srv/backup /var/backups/slipway | grep -c scheduled')).toBe('4');
    expect(Object.values(await lab.everywhere('ls /var/backups/slipway | wc -l'))).toEqual(['2', '2', '2']);
    await lab.ok('status', '--exit-code');
    await powerOff({ name: lab.name, host: first });
    const others = SERVERS.filter((host) => host !== first);
    expect((await due(others)).toSorted()).toEqual(['0', '1']);
    await powerOn({ name: lab.name, host: first });
    await lab.on(first, 'timeout 120 systemctl is-system-running --wait');
    await lab.ok('verify');
  });

  test('fail where there is no room, and leave nothing half there', async () => {
    await lab.everywhere('mount -t tmpfs -o size=64k none /srv/backup');
    await Promise.all(SERVERS.map((host) => lab.on(host, 'systemctl start slipway-backup || :')));
    expect(await status()).toMatch(/the backup of \d+ s ago failed: .*no space left on device/i);
    expect(Object.values(await lab.everywhere('ls -A /srv/backup'))).toEqual(['', '', '']);
    await lab.everywhere('umount /srv/backup');
    await due(SERVERS);
    expect(await status()).not.toContain('failed');
  });

  test('fail where the server of a place is gone, and the next one is made', async () => {
    await lab.everywhere(mountDead('/srv/backup'));
    await Promise.all(SERVERS.map((host) => lab.on(host, 'systemctl start slipway-backup || :')));
    expect(await status()).toMatch(/ago failed: .*\/srv\/backup does not answer/);
    await lab.everywhere(`umount -c /srv/backup && ${END_DEAD}`);
    await due(SERVERS);
    expect(await status()).not.toContain('failed');
  });

  test('are what etcd had, while it is written to at full speed', async () => {
    const write = `for n in $(seq 1000000); do ${LOCAL_ETCDCTL} put /load/$((n % 500)) $n; done >/dev/null`;
    await lab.on('cp-2', `systemd-run --unit load sh -c '${write.replaceAll('$', '$$$$')}'`);
    await lab.on('cp-2', `timeout 60 sh -c ${quote(`until ${LOCAL_ETCDCTL} get /load/1 | grep -q .; do sleep 0.2; done`)}`);
    const before = await revision();
    const { stdout, stderr } = await lab.ok('backup', '--output', 'busy.backup');
    const saved = Number(/at revision (\d+)/.exec(stdout + stderr)![1]);
    expect([before < saved, saved < (await revision())]).toEqual([true, true]);
    await lab.on('cp-2', 'systemctl is-active load && systemctl stop load');
  });

  test('that were killed half-way leave nothing behind, and the next one works', async () => {
    const { signal } = await watched(lab, ['backup', '--output', 'killed.backup'], async (event, running) => {
      if (event.code !== 'stage' || event.stage !== 'run') return;
      await lab.on('cp-1', "timeout 60 sh -c 'until [ -e /var/lib/etcd/backup ]; do sleep 0.02; done'");
      running.kill('SIGKILL');
    });
    expect(signal).toBe('SIGKILL');
    await lab.everywhere("timeout 120 sh -c 'while [ -e /var/lib/etcd/backup ]; do sleep 0.2; done'");
    await lab.ok('backup', '--output', 'next.backup');
  });

  test('that do not fit are refused before a host is touched, and one that does without the name of the cluster', async () => {
    const text = await readFile(clusterFile, 'utf8');
    const bytes = await readFile(join(lab.directory, 'next.backup'));
    await writeFile(join(lab.directory, 'cut.backup'), bytes.subarray(0, -1));
    bytes[bytes.length >> 1]! ^= 1;
    await writeFile(join(lab.directory, 'flipped.backup'), bytes);
    const [cut, flipped, whole] = ['cut', 'flipped', 'next'].map((file) => `restore ${join(lab.directory, file)}.backup`);
    const named = `--confirm ${lab.name}`;
    await refused(lab, [`${cut} ${named}`, `${flipped} ${named}`], { code: 'BACKUP_DAMAGED' });
    await refused(lab, [`${whole} --yes`], { code: 'CONFIRMATION_NEEDED', exits: 3 });
    await refused(lab, [`${whole} --confirm ${lab.name}s`], { code: 'CONFIRMATION_WRONG', exits: 3 });
    Object.assign(lab.env, { SLIPWAY_BACKUP_PASSPHRASE: 'another' });
    await refused(lab, [`${whole} ${named}`], { code: 'BACKUP_KEY_WRONG', exits: 3 });
    Object.assign(lab.env, { SLIPWAY_BACKUP_PASSPHRASE: PASSPHRASE });
    await writeFile(clusterFile, atVersion(text, OLD));
    await refused(lab, [`${whole} ${named}`], { code: 'BACKUP_OTHER_VERSION' });
    await writeFile(clusterFile, text.replace(/(metadata: \{ name: )[\w-]+/, '$1other'));
    await refused(lab, [`${whole} ${named}`], { code: 'BACKUP_FOREIGN' });
    await writeFile(clusterFile, text);
  });

  test('are restored twice, the first time by a run that was killed', async () => {
    await lab.kubectl('create configmap later');
    const restore = ['restore', 'next.backup', '--confirm', lab.name];
    expect(await killedAt(lab, restore, whenDone('cp-1/restore/data'))).toBe('SIGKILL');
    for (let times = 0; times < 2; times++) {
      const before = await revision();
      await lab.ok(...restore);
      // By more than the restored cluster has written since.
      expect(await revision()).toBeGreaterThan(before + 10_000);
      expect(await lab.kubectl('get configmap later --ignore-not-found')).toBe('');
      await lab.kubectl('create configmap later');
    }
    await lab.ok('verify');
  });

  test('are due by another schedule as soon as the file has it', async () => {
    await writeFile(clusterFile, (await readFile(clusterFile, 'utf8')).replace('keep: 2', '$&, schedule: yearly'));
    await lab.ok('apply', '--yes');
    const schedules = await lab.everywhere('systemctl show -p TimersCalendar slipway-backup.timer');
    expect(Object.values(schedules)).toEqual(SERVERS.map(() => expect.stringContaining('OnCalendar=*-01-01 00:00:00')));
  });
});
