import { copyFile, mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { LOCAL_ETCDCTL } from '../../../src/components/etcd.ts';
import { powerOff, powerOn } from '../../../src/lab/index.ts';
import { killedAt } from '../../helpers/apply.ts';
import { installedLab } from '../../helpers/installed-lab.ts';
import { slipwayIn, type Finished, type TestLab } from '../../helpers/lab.ts';

describe('a cluster that lost hosts for good', () => {
  let lab: TestLab;
  let clusterFile: string;
  let text: string;
  let identity: string;
  beforeAll(async () => {
    identity = await generateX25519Identity();
    lab = await installedLab('pair');
    clusterFile = join(lab.directory, 'cluster.yaml');
    text = await readFile(clusterFile, 'utf8');
  });
  afterAll(() => lab.down());

  const revision = async (): Promise<number> =>
    Number(/"revision":(\d+)/.exec(await lab.on('cp-1', `${LOCAL_ETCDCTL} endpoint status -w json`))![1]);

  test('goes on from the member that is left, also after a restore that was killed half-way', async () => {
    await lab.kubectl('create configmap kept --from-literal=n=1');
    const before = await revision();
    // Of two members one has never been there: etcd has lost its quorum.
    const nowhere = /name: cp-1, +address: ([\d.]+)\.\d+/.exec(text)![1]!.concat('.250');
    await writeFile(
      clusterFile,
      text.replace(/^( +- )\{ name: cp-1,/m, `$1{ name: cp-9, address: ${nowhere}, roles: [control-plane, etcd] }\n$&`),
    );
    await lab.on('cp-1', `${LOCAL_ETCDCTL} member add cp-9 --peer-urls=https://${nowhere}:2380`);

    const restore = ['restore', '--from-member', 'cp-1', '--confirm', lab.name];
    const { exitCode, stderr } = await lab.slipway(...restore);
    expect([exitCode, stderr]).toEqual([5, expect.stringMatching(/cp-9 cannot be reached .*\[RESTORE_UNREACHABLE\][^]*--others-are-gone/)]);
    const killed = await killedAt(
      lab,
      [...restore, '--others-are-gone'],
      (event) => event.code === 'step.started' && event.step.id === 'cp-1/restore/etcd',
    );
    expect(killed).toBe('SIGKILL');
    await lab.ok(...restore, '--others-are-gone');

    expect(await lab.kubectl("get configmap kept -o jsonpath='{.data.n}'")).toBe('1');
    expect(await revision()).toBeGreaterThan(before + 1_000_000_000);
    expect(await lab.on('cp-1', 'ls -d /var/lib/etcd/before-restore-*/member/snap/db')).not.toBe('');
    expect((await lab.on('cp-1', `${LOCAL_ETCDCTL} member list`)).split('\n')).toHaveLength(1);
    await writeFile(clusterFile, text);
    expect((await lab.ok('apply', '--yes')).stderr).toContain('Nothing to change');
    await lab.ok('verify');
  });

  test('tells why a scheduled backup has failed, and makes the next one', async () => {
    await writeFile(join(lab.directory, 'key.txt'), `${identity}\n`);
    text = `${text.trimEnd()}\n  backup: { recipients: [${await identityToRecipient(identity)}], to: [/srv/backup], keep: 1 }\n`;
    await writeFile(clusterFile, text);
    await lab.ok('apply', '--yes');
    expect((await lab.ok('apply', '--yes')).stderr).toContain('Nothing to change');
    await expect(lab.on('cp-1', 'systemctl stop slipway-backup.timer; systemctl start slipway-backup')).rejects.toThrow();
    const { exitCode, stdout } = await lab.slipway('verify');
    expect(stdout).toMatch(/cp-1: the backup of \d+ s ago failed: \/srv\/backup is not there/);
    expect([exitCode, stdout]).toEqual([1, expect.stringContaining('cp-1: slipway-backup.timer is not running')]);
    await lab.on('cp-1', 'systemctl start slipway-backup.timer');
    await lab.kubectl('create secret generic hidden --from-literal=word=found');
    // The id outlives the data, where a cluster is installed anew.
    const id = await lab.on('cp-1', 'head -c 8 /var/lib/slipway/cluster-id');
    const others = ['good', `20200101T030000Z-${id}`].map((rest) => `/srv/backup/${lab.name}-scheduled-${rest}.backup`).join(' ');
    await lab.on('cp-1', `mkdir /srv/disk && ln -s disk /srv/backup && touch ${others}`);
    await lab.on('cp-1', `systemctl start slipway-backup && systemctl start slipway-backup && rm ${others}`);
    expect((await lab.ok('status')).stdout).toMatch(/^Last scheduled backup: \d+ s ago, \/srv\/backup\/.*-scheduled-.*\.backup on cp-1$/m);
    const uid = await lab.kubectl('get namespace kube-system -o jsonpath={.metadata.uid}');
    expect(await lab.on('cp-1', 'ls /srv/backup/')).toContain(`Z-${uid.slice(0, 8)}.backup`);
    // The newest one alone, and nothing of it in the clear.
    expect(await lab.on('cp-1', 'ls -A /srv/backup/ | wc -l; ls /var/lib/etcd | grep -v before-restore-')).toBe('1\nmember');
  });

  test('is not well, and is not changed, while etcd runs on files that were deleted; but it gives a backup', async () => {
    await lab.on('cp-1', 'rm /var/lib/etcd/member/snap/db /var/lib/etcd/member/wal/*.wal /srv/backup/*');
    expect((await lab.slipway('status')).stdout).toContain('is unhealthy: cp-1: etcd has lost its database and its write-ahead log');
    const { exitCode, stderr } = await lab.slipway('apply', '--yes');
    expect([exitCode, stderr]).toEqual([5, expect.stringMatching(/\[ETCD_FILES_DELETED\][^]*slipway backup/)]);
    await lab.on('cp-1', 'systemctl start slipway-backup');
  });

  test('comes back from that backup when the operator has lost everything and etcd its data', async () => {
    const objects = 'get secret/hidden node/cp-1 node/w-1 serviceaccount/default -o jsonpath="{.items[*].metadata.uid}"';
    const uids = await lab.kubectl(objects);
    await writeFile(join(lab.directory, 'all.backup'), Buffer.from(await lab.on('cp-1', 'base64 -w 0 /srv/backup/*'), 'base64'));

    await lab.kubectl('create configmap later');
    for (const lost of ['cluster.yaml', 'cluster.lock', `${lab.name}.state`]) await rm(join(lab.directory, lost), { recursive: true });
    await lab.on('cp-1', 'systemctl stop etcd; rm -rf /var/lib/etcd/*');
    const { stderr } = await lab.ok('restore', 'all.backup', '--identity', 'key.txt', '--confirm', lab.name);
    expect(stderr).toContain('and is healthy');

    expect(await lab.kubectl(objects)).toBe(uids);
    expect(Buffer.from(await lab.kubectl('get secret hidden -o jsonpath="{.data.word}"'), 'base64').toString()).toBe('found');
    expect(await lab.kubectl('get configmap later --ignore-not-found')).toBe('');
    expect(await readFile(clusterFile, 'utf8')).toBe(text);
    await lab.ok('verify');
  });

  test('gives a second operator what the first one has, and lets neither write over the other', async () => {
    const second = join(lab.directory, 'second');
    await mkdir(second);
    for (const file of ['cluster.yaml', 'id_ed25519', 'known_hosts']) await copyFile(join(lab.directory, file), join(second, file));
    const there = (...args: string[]): Promise<Finished> => slipwayIn(second, args);
    expect(await there('state', 'pull', '--identity', '../key.txt')).toMatchObject({ exitCode: 0 });
    expect(await there('certs', 'renew', 'cp-1/apiserver-kubelet-client', '--yes')).toMatchObject({ exitCode: 0 });
    const { exitCode, stderr } = await lab.slipway('state', 'push');
    expect([exitCode, stderr]).toEqual([5, expect.stringContaining('[STATE_COPY_NEWER]')]);
    await lab.ok('state', 'pull', '--identity', 'key.txt');
    await lab.ok('state', 'push');
    expect((await lab.ok('apply', '--yes')).stderr).toContain('Nothing to change');
  });

  test('goes on with its keys encrypted here, and writes a backup behind a passphrase that leaves nothing on the host', async () => {
    Object.assign(lab.env, {
      SLIPWAY_STATE_PASSPHRASE: 'staple battery horse correct',
      SLIPWAY_BACKUP_PASSPHRASE: 'correct horse battery staple',
    });
    await lab.ok('state', 'encrypt');
    expect((await lab.ok('backup', '--output', 'passphrase.backup')).stderr).toContain('passphrase.backup has ');
    expect(await lab.on('cp-1', 'ls /var/lib/etcd')).not.toContain('backup');
  });

  test('does not take back a host that was removed as dead before it joins again', async () => {
    await powerOff({ name: lab.name, host: 'w-1' });
    await lab.ok('remove', 'w-1', '--dead', '--yes');
    await powerOn({ name: lab.name, host: 'w-1' });
    await lab.on(
      'w-1',
      'timeout 120 sh -c \'until journalctl -b -u kubelet | grep -q "w-1 was removed from the cluster"; do sleep 1; done\'',
    );
    expect(await lab.kubectl('get nodes -o name')).toBe('node/cp-1');
    await writeFile(clusterFile, text);
    await lab.ok('join', 'w-1', '--yes');
    expect(await lab.kubectl('get nodes -o name')).toBe('node/cp-1\nnode/w-1');
    expect((await lab.ok('apply', '--yes')).stderr).toContain('Nothing to change');
  });
});
