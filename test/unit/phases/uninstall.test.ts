import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { restoreFiles } from '../../../src/phases/reset/scripts.ts';
import { shellHost } from '../../helpers/shell-host.ts';
import { contextOf } from './context.ts';

let root: string;
beforeEach(() => void (root = mkdtempSync(join(tmpdir(), 'slipway-give-back-'))));
afterEach(() => rmSync(root, { recursive: true }));

test('an /etc/cni that we made keeps the files that others have put there since, and goes when it has none', async () => {
  const host = shellHost('a', { root });
  const cni = join(root, 'cni');
  const networks = join(cni, 'net.d');
  const [ours, theirs] = [join(networks, '10-slipway.conflist'), join(networks, '87-podman-bridge.conflist')];
  mkdirSync(networks, { recursive: true });
  for (const file of [ours, theirs]) writeFileSync(file, '{}');
  writeFileSync(join(root, 'a/var/owned'), `${[cni, networks, ours].join('\n')}\n`);
  const uninstall = (): Promise<unknown> => host.run(restoreFiles(contextOf()).replaceAll('/etc/cni', cni));

  await uninstall();
  expect(readdirSync(networks)).toEqual(['87-podman-bridge.conflist']);
  rmSync(theirs);
  await uninstall();
  expect(existsSync(cni)).toBe(false);
});

test('a line of the record that was written in part names nothing of ours', async () => {
  const host = shellHost('a', { root });
  const [ours, theirs] = [join(root, 'bin/kubectl'), join(root, 'bin/theirs')];
  mkdirSync(join(root, 'bin'));
  for (const file of [ours, theirs]) writeFileSync(file, '');
  writeFileSync(join(root, 'a/var/owned'), `${ours}\n${join(root, 'bin')}`);

  await host.run(restoreFiles(contextOf()));
  expect(readdirSync(join(root, 'bin'))).toEqual(['theirs']);
});

test("a user's static pods and other files in /etc/kubernetes and /etc/slipway stay, and nothing of the cluster does", async () => {
  const host = shellHost('a', { root });
  const etc = join(root, 'etc');
  const owned = ['kubernetes', 'kubernetes/pki', 'kubernetes/admin.conf', 'slipway', 'slipway/pods', 'slipway/pods/dns-cache.yaml'];
  const theirs = ['kubernetes/audit.yaml', 'kubernetes/manifests/vip.yaml', 'slipway/pods/vip.yaml'];
  for (const file of [...theirs, 'kubernetes/admin.conf', 'kubernetes/pki/unrecorded.key', 'slipway/pods/dns-cache.yaml']) {
    mkdirSync(dirname(join(etc, file)), { recursive: true });
    writeFileSync(join(etc, file), '');
  }
  writeFileSync(join(root, 'a/var/owned'), owned.map((path) => `${join(etc, path)}\n`).join(''));

  await host.run(restoreFiles(contextOf()).replaceAll('/etc/', `${etc}/`));
  expect(readdirSync(etc, { recursive: true }).sort()).toEqual(
    [...theirs, 'kubernetes', 'kubernetes/manifests', 'slipway', 'slipway/pods'].sort(),
  );
});
