import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, test } from '@jest/globals';
import { contentsOf } from './written.ts';

const written = contentsOf('cp-1', { spec: '  backup: { recipients: [age1zvkyg2lqzraa2lnjvqej32nkuu0ues2s82hzrye869xeexvn73equnujwj] }' });
const part = (file: string, pattern: RegExp): string => pattern.exec(written[`/etc/slipway/backup/${file}`]!)![0];

test.each([
  ['is refused by the disk of etcd when that is nearly full', 'etcd', 100, /^100 MiB are free for place, and .* needs 256 MiB\n$/, []],
  ['goes to the disk of etcd while that has room', 'etcd', 300, /^$/, ['aZ.backup']],
  ['may fill another disk', 'other', 100, /^$/, ['aZ.backup']],
])('a scheduled backup %s', (_, disk, free, said, files) => {
  const cwd = mkdtempSync(join(tmpdir(), 'slipway-place-'));
  mkdirSync(join(cwd, 'place'));
  writeFileSync(join(cwd, 'aZ.backup'), 'backup');
  const script = [
    `stat() { if [ "$1" = -f ]; then echo '${free << 8} * 4096'; else command stat "$@"; fi; }`,
    `findmnt() { case "$*" in *place) echo ${disk} ;; *) echo etcd ;; esac; }`,
    part('snapshot', /^s_fail\(\).*/m),
    part('snapshot', /^s_room\(\) \{.*?^\}/ms),
    part('run', /^place\(\) \{.*?^\}/ms),
    'told() { :; }; s_data=data to=place name=aZ.backup; place || echo failed',
  ];
  const { stdout, stderr } = spawnSync('sh', ['-euc', script.join('\n')], { cwd, encoding: 'utf8' });
  const found = readdirSync(join(cwd, 'place'));
  rmSync(cwd, { recursive: true });
  expect([stderr, stdout, found]).toEqual([expect.stringMatching(said), files.length === 0 ? 'failed\n' : '', files]);
});

test.each([
  ['the first member writes to every destination', ['cp-1', 'w-1'], 'default, shared', ['default', 'shared']],
  ['another member writes to its default directory only', ['w-1', 'cp-1'], 'default, shared', ['default']],
  ['another member writes nothing if the default directory is no destination', ['w-1', 'cp-1'], 'shared', []],
])('of scheduled backups, %s', (_, members, to, destinations) => {
  const root = mkdtempSync(join(tmpdir(), 'slipway-members-'));
  const paths = to.replace('default', '/var/backups/slipway').replace('shared', '/var/shared');
  const spec = `  backup: { recipients: [age1zvkyg2lqzraa2lnjvqej32nkuu0ues2s82hzrye869xeexvn73equnujwj], to: [${paths}] }`;
  const files = {
    run: contentsOf('cp-1', { spec })['/etc/slipway/backup/run']!.replaceAll(/(?<![\w.])\/(?=(var|etc|opt)\/)/g, `${root}/`),
    'opt/slipway/bin/etcdctl': `#!/bin/sh\n${members.map((name, i) => `echo '${i}, started, ${name}, peer, client, false'`).join('\n')}`,
    'opt/slipway/bin/age': '#!/bin/sh\ncat',
    'etc/slipway/backup/snapshot': `s_dir=${root} s_data=${root} s_revision=1 s_keys=1 s_hash=1; s_room() { :; }; echo data >${root}/db`,
    'var/lib/slipway/state/a.age': '',
    'var/lib/slipway/cluster-id': 'abcdef01',
    'var/shared/.keep': '',
  };
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, name)), { recursive: true });
    writeFileSync(join(root, name), text, { mode: 0o700 });
  }
  const { status, stderr } = spawnSync(join(root, 'run'), { encoding: 'utf8' });
  const all = readdirSync(join(root, 'var'), { recursive: true, encoding: 'utf8' }).sort();
  rmSync(root, { recursive: true });
  const found = all.filter((name) => name.endsWith('.backup')).map((name) => (name.startsWith('shared') ? 'shared' : 'default'));
  expect([status, stderr, found]).toEqual([0, '', destinations]);
  expect(all).toContain(`lib/slipway/backup/${destinations.length > 0 ? 'success' : 'skipped'}`);
});
