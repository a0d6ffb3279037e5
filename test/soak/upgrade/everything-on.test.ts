import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { quote } from '../../../src/base/quote.ts';
import { testLab, type TestLab } from '../../helpers/lab.ts';
import { atVersion, NEW, OLD } from '../../helpers/versions.ts';

const settings = (recipient: string): string => `  network: { clusterDomain: all.internal, flannel: { backend: host-gw } }
  addons: { metricsServer: true, coredns: { nodeLocalCache: true }, manifests: [note.yaml] }
  backup: { recipients: [${recipient}] }
  hardening: { privateUnits: true }
`;

/** In an older format than ours. */
const DROP_IN = `version = 2
[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.own]
runtime_type = "io.containerd.own.v1"
`;

/** Other suites have one feature each: here every verb meets many, and hosts without names. */
describe('a cluster with much switched on', () => {
  let lab: TestLab;
  let addresses: Record<string, string>;
  const path = (name: string): string => join(lab.directory, name);

  beforeAll(async () => {
    lab = await testLab('soak-everything', { hosts: 3 });
    const identity = await generateX25519Identity();
    await writeFile(path('key.txt'), `${identity}\n`);
    await writeFile(path('note.yaml'), 'apiVersion: v1\nkind: ConfigMap\nmetadata: { name: note }\n');
    const text = await readFile(path('cluster.yaml'), 'utf8');
    addresses = Object.fromEntries([...text.matchAll(/name: ([\w-]+), +address: ([\d.]+)/g)].map(([, name, address]) => [name!, address!]));
    const nameless = text.replace(/.*name: w-2.*\n/, '').replaceAll(/name: [\w-]+, +/g, '');
    await writeFile(path('cluster.yaml'), atVersion(nameless, OLD) + settings(await identityToRecipient(identity)));
  });
  afterAll(() => lab.down());

  const verbs: Record<string, () => Promise<unknown>> = {
    apply: async () => {
      await lab.on('w-1', `mkdir -p /etc/containerd/conf.d && printf %s ${quote(DROP_IN)} >/etc/containerd/conf.d/own.toml`);
      await lab.ok('apply', '--yes');
      expect(await lab.on('w-1', 'crictl info')).toContain('io.containerd.own.v1');
    },
    join: () => lab.ok('join', '--address', addresses['w-2']!, '--yes'),
    'a repair of one host': async () => {
      await lab.on('w-2', 'systemctl stop kubelet && rm /etc/kubernetes/kubelet.conf');
      await lab.ok('repair', '--limit', addresses['w-2']!, '--yes');
    },
    'certs renew': () => lab.ok('certs', 'renew', '--yes'),
    upgrade: () => lab.ok('upgrade', '--to', NEW, '--yes'),
    rollback: () => lab.ok('upgrade', '--rollback', '--yes'),
    'the restore of a scheduled backup': async () => {
      const text = await lab.on('cp-1', 'systemctl start slipway-backup && base64 -w 0 /var/backups/slipway/*.backup');
      await writeFile(path('all.backup'), Buffer.from(text, 'base64'));
      await lab.ok('restore', 'all.backup', '--identity', 'key.txt', '--confirm', lab.name);
    },
    remove: () => lab.ok('remove', addresses['w-1']!, '--yes'),
  };

  test.each(Object.keys(verbs))('is well, and as its file says, after %s', async (verb) => {
    await verbs[verb]!();
    expect((await lab.ok('apply', '--yes')).stderr).toContain('Nothing to change');
    expect((await lab.ok('status')).stdout).toContain(' is healthy');
  });
});
