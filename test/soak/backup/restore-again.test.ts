import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { LOCAL_ETCDCTL } from '../../../src/components/etcd.ts';
import { powerOff, powerOn } from '../../../src/lab/index.ts';
import { killedAt, whenDone } from '../../helpers/apply.ts';
import { testLab, type TestLab } from '../../helpers/lab.ts';
import { statusOf } from '../../helpers/worker-credentials.ts';

describe('a cluster that has changed since its backup', () => {
  let lab: TestLab;
  let text: string;
  let restore: string[];
  const write = (content: string): Promise<void> => writeFile(join(lab.directory, 'cluster.yaml'), content);
  const withOneServer = (): Promise<void> => write(text.replace(/^.*name: cp-[23],.*\n/gm, ''));
  const has = async (name: string): Promise<boolean> => (await lab.kubectl(`get configmap ${name} --ignore-not-found`)) !== '';

  /** All members have the data, the API answers, and the cluster goes on without the restore having come to its end. */
  async function unfinished(): Promise<void> {
    expect(await killedAt(lab, restore, whenDone('cp-1/restore/services'))).toBe('SIGKILL');
    await lab.kubectl('create configmap since');
  }

  beforeAll(async () => {
    lab = await testLab('restore-again', {
      hosts: 4,
      controlPlanes: 3,
      env: { SLIPWAY_BACKUP_PASSPHRASE: 'correct horse battery staple' },
    });
    text = await readFile(join(lab.directory, 'cluster.yaml'), 'utf8');
    restore = ['restore', 'all.backup', '--confirm', lab.name];
    await withOneServer();
    await lab.ok('apply', '--yes');
  });
  afterAll(() => lab.down());

  test('loses a worker that has given its node all the labels that etcd takes', async () => {
    const labels = Object.fromEntries(Array.from({ length: 100_000 }, (_, i) => [i, '']));
    const status = await statusOf({
      ...{ host: /name: cp-1, +address: ([\d.]+)/.exec(text)![1]!, port: 6443, method: 'PATCH', path: '/api/v1/nodes/w-1' },
      pem: await lab.on('w-1', 'cat /etc/kubernetes/pki/kubelet.crt /etc/kubernetes/pki/kubelet.key'),
      body: JSON.stringify({ metadata: { labels, managedFields: [{}] } }),
    });
    expect(status).toBe(200);
    await powerOff({ name: lab.name, host: 'w-1' });
    await lab.ok('remove', 'w-1', '--dead', '--yes');
    expect(await lab.kubectl('get nodes -o name')).toBe('node/cp-1');
  });

  test('is restored with a host that the backup has as removed', async () => {
    await lab.ok('backup', '--output', 'removed.backup');
    await powerOn({ name: lab.name, host: 'w-1' });
    await withOneServer();
    await lab.ok('join', 'w-1', '--yes');
    await lab.ok('restore', 'removed.backup', '--confirm', lab.name);
    expect(await lab.kubectl('get nodes -o name')).toBe('node/cp-1\nnode/w-1');
    await lab.ok('backup', '--output', 'all.backup');
  });

  test('gets the data anew when an apply has followed a restore that did not come to its end', async () => {
    await unfinished();
    await lab.ok('apply', '--yes');
    await lab.ok(...restore);
    expect(await has('since')).toBe(false);
  });

  test('and on all members when more of them have joined since', async () => {
    await unfinished();
    await write(text);
    await lab.ok('join', 'cp-2', 'cp-3', '--yes');
    await lab.ok(...restore);
    expect(await has('since')).toBe(false);
    expect((await lab.on('cp-3', `${LOCAL_ETCDCTL} member list`)).split('\n')).toHaveLength(3);
  });

  test('has no API server that remembers what is gone, though one ran behind a mask and one without its file', async () => {
    await lab.kubectl('create configmap since');
    await lab.on('cp-2', 'ln -sf /dev/null /etc/systemd/system/kube-apiserver.service && systemctl daemon-reload');
    await lab.on('cp-3', 'rm /etc/systemd/system/kube-apiserver.service && systemctl daemon-reload');
    const processes = (): Promise<string[]> => Promise.all(['cp-2', 'cp-3'].map((host) => lab.on(host, 'pidof kube-apiserver || :')));
    expect(await processes()).not.toContain('');
    expect(await killedAt(lab, restore, whenDone('cp-1/restore/serves'))).toBe('SIGKILL');
    expect(await processes()).toEqual(['', '']);
    await lab.ok(...restore);
    expect(await processes()).not.toContain('');
    expect(await has('since')).toBe(false);
  });
});
