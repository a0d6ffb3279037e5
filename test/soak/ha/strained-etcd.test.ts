import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { DATA, DEFRAG_SCRIPT, HAS_SERVED, LOCAL_ETCDCTL } from '../../../src/components/etcd.ts';
import { BIN, KUBECTL } from '../../../src/components/topology.ts';
import { killedAt, whenDone } from '../../helpers/apply.ts';
import { well } from '../../helpers/installed-lab.ts';
import { testLab, WITH_PACKAGES, type TestLab } from '../../helpers/lab.ts';
import { refused } from '../../helpers/refused.ts';

/** Stands in for a slow disk: while a snapshot is written, the API server has etcd forget all that was before. */
const SLOW_SNAPSHOTS = `cd ${BIN} && mv etcdctl etcdctl.real && cat >etcdctl <<'END' && chmod +x etcdctl
#!/bin/sh
${BIN}/etcdctl.real "$@" || exit
case $* in *'snapshot save'*) ${LOCAL_ETCDCTL} compact "$(${LOCAL_ETCDCTL} put /later yes -w fields | sed -n 's/^"Revision" : //p')" >&2 ;; esac
END`;

/** Of 1 MB each, until etcd takes no more. */
const FILL = `head -c 700000 /dev/urandom | base64 >/run/filler; n=0
while [ $((n += 1)) -lt 100 ] && ${KUBECTL} create configmap filler-$n --from-file /run/filler >/run/said 2>&1; do :; done; cat /run/said`;

describe('an etcd of three members', () => {
  let lab: TestLab;
  let original: string;
  beforeAll(async () => {
    const env = { SLIPWAY_BACKUP_PASSPHRASE: 'a long enough passphrase' };
    lab = await testLab('soak-strained', { hosts: 3, controlPlanes: 3, flags: WITH_PACKAGES, env });
    original = await readFile(join(lab.directory, 'cluster.yaml'), 'utf8');
    await quotaOf(32);
    await lab.ok('apply', '--yes');
  });
  afterAll(() => lab.down());

  const quotaOf = (mebibytes: number): Promise<void> =>
    writeFile(
      join(lab.directory, 'cluster.yaml'),
      `${original}  components: { etcd: { args: { quota-backend-bytes: "${mebibytes << 20}" } } }\n`,
    );
  const members = (): Promise<string> => lab.on('cp-2', `${LOCAL_ETCDCTL} member list -w simple`);

  test('gives a backup though it forgets revisions while the snapshot is written', async () => {
    await lab.on('cp-1', SLOW_SNAPSHOTS);
    await lab.ok('backup', '--output', 'slow.backup').finally(() => lab.on('cp-1', `mv ${BIN}/etcdctl.real ${BIN}/etcdctl`));
  });

  test('is not restarted while it is full, and gets a higher quota by the way that is named', async () => {
    expect(await lab.on('cp-1', FILL)).toContain('space exceeded');
    await quotaOf(64);
    await refused(lab, ['apply --yes'], { code: 'ETCD_FULL' });
    await lab.ok('backup', '--output', 'full.backup');
    await lab.kubectl('delete configmap $(seq -f filler-%g 20)');
    await lab.ok('repair', '--yes');
    await lab.ok('apply', '--yes');
    await well(lab);
  });

  test('takes writes after a backup of a full one is restored', async () => {
    await lab.ok('restore', 'full.backup', '--confirm', lab.name);
    await lab.kubectl('label configmap filler-1 restored=yes');
  });

  test('with a learner gives backups, is defragmented, and is changed member by member', async () => {
    const [, id, peer] = /^(\w+), started, cp-1, (\S+),/m.exec(await members())!;
    await lab.on('cp-1', 'systemctl stop kube-apiserver');
    await lab.on('cp-2', `timeout 60 sh -c 'until "$@"; do sleep 0.5; done' - ${LOCAL_ETCDCTL} member remove ${id!}`);
    await lab.on(
      'cp-1',
      `systemctl stop etcd; rm -r ${DATA}/member ${HAS_SERVED}; sed -i s/STATE=new/STATE=existing/ /etc/etcd/bootstrap.env`,
    );
    await lab.on(
      'cp-2',
      `timeout 60 sh -c 'until "$@"; do sleep 0.5; done' - ${LOCAL_ETCDCTL} member add cp-1 --learner --peer-urls ${peer!}`,
    );
    await lab.on('cp-1', 'timeout 60 systemctl start etcd');
    expect(await members()).toMatch(/started, cp-1, .*, true$/m);

    await lab.ok('backup', '--output', 'learner.backup');
    expect(await lab.on('cp-1', DEFRAG_SCRIPT)).toContain('this member is a learner');
    expect((await lab.on('cp-2', `${DEFRAG_SCRIPT} space`)).match(/^cp-\d(?=: from)/gm)?.toSorted()).toEqual(['cp-2', 'cp-3']);
    await quotaOf(128);
    // Its verification would wait for the learner's API server.
    expect(await killedAt(lab, ['apply', '--yes', '--limit', 'cp-3'], whenDone('cp-3/etcd/serves'))).toBe('SIGKILL');
    await lab.ok('apply', '--yes');
    expect(await members()).not.toContain('true');
  });
});
