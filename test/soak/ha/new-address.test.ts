import { appendFile, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { sh } from '../../../src/base/quote.ts';
import { LOCAL_ETCDCTL } from '../../../src/components/etcd.ts';
import { testLab, type TestLab } from '../../helpers/lab.ts';

let lab: TestLab;
beforeAll(async () => {
  lab = await testLab('moved', { hosts: 2 });
  await lab.ok('apply', '--yes');
});
afterAll(() => lab.down());

test('a single control plane whose host has another address goes on with its data, all nodes find it, and it can be restored', async () => {
  const [file, known] = [join(lab.directory, 'cluster.yaml'), join(lab.directory, 'known_hosts')];
  const text = await readFile(file, 'utf8');
  const old = /name: cp-1, +address: ([\d.]+)/.exec(text)![1]!;
  const now = old.replace(/\d+$/, '99');
  const on = async (address: string, command: string): Promise<string> => {
    const options = ['-i', join(lab.directory, 'id_ed25519'), '-o', `UserKnownHostsFile=${known}`, '-o', 'BatchMode=yes'];
    return (await execa('ssh', [...options, `root@${address}`, command])).stdout;
  };
  await lab.kubectl('create configmap kept');
  const link = (await on(old, `ip -o -4 addr show to ${old} | awk '{ print $2 }'`)).trim();
  await on(old, sh`ip addr add ${`${now}/24`} dev ${link}`);
  const keys = (await readFile(known, 'utf8')).split('\n').filter((line) => line.startsWith(`${old} `));
  await appendFile(known, `${keys.map((line) => line.replace(old, now)).join('\n')}\n`);
  await on(now, sh`ip addr del ${`${old}/24`} dev ${link}`);

  await writeFile(file, text.replace(old, now));
  await lab.ok('apply', '--yes');
  expect((await lab.ok('apply', '--yes')).stderr).toContain('Nothing to change');
  expect(await on(now, '/opt/slipway/bin/kubectl --kubeconfig=/etc/kubernetes/admin.conf get configmap kept -o name')).toBe(
    'configmap/kept',
  );
  expect(await on(now, 'pgrep -af /kube-prox[y]')).toContain(`--bind-address=${now}`);
  await lab.ok('verify');

  // What the member was first started with has the old address for ever. With a second one that is nowhere, etcd has no quorum.
  await on(now, `${LOCAL_ETCDCTL} member add cp-9 --peer-urls=https://${old}:2380`);
  await lab.ok('restore', '--from-member', 'cp-1', '--confirm', lab.name);
  await lab.ok('verify');
});
