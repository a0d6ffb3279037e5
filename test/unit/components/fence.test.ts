import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, test } from '@jest/globals';
import { loadTemplates } from '../../../src/verbs/open/templates.ts';

const FENCE = loadTemplates()('kube-apiserver/fence.sh.hbs', { etcdctl: 'etcdctl', kubectl: 'kubectl', port: 6443 });

/** Who answers at one look: etcd, the API server of this host, that of another. */
const [WELL, ALONE, NO_QUORUM, NO_ETCDCTL] = ['etcd+own+other', 'other', 'nobody', 'own+other'];

/** The last that the script has said. Every pause leads to the next look; after the last one it says `goes on`. */
async function outcome(mode: string, looks: readonly string[]): Promise<string | undefined> {
  const world = `looks='${looks.join(' ')} '
has() { case \${looks%% *} in *$1*) ;; *) return 1 ;; esac; }
etcdctl() { has etcd && printf '/registry/masterleases/%s\\n\\n' 10.0.0.11 10.0.0.12; }
kubectl() { case $* in *//10.0.0.12:6443*) has other ;; *) has own ;; esac; }
sleep() { looks=\${looks#* }; [ -n "$looks" ] || { echo 'goes on'; exit; }; }
systemctl() { echo "$1"; }`;
  const { stdout } = await promisify(execFile)('sh', ['-c', `${world}\n${FENCE}`, 'fence', mode]);
  return stdout.trimEnd().split('\n').at(-1);
}

test('an API server is ended that is the only one without etcd', async () => {
  expect(await outcome('watch', [WELL, ALONE, ALONE, ALONE])).toBe('kill');
});

test.each([
  ['its etcd is away for moments', [WELL, ALONE, ALONE, WELL, ALONE, ALONE]],
  ['no other serves', [WELL, NO_QUORUM, NO_QUORUM, NO_QUORUM]],
  ['others notice first that the quorum is back', [WELL, ALONE, NO_QUORUM, NO_QUORUM, ALONE, ALONE, WELL]],
  ['it reaches etcd, and etcdctl does not', [WELL, NO_ETCDCTL, NO_ETCDCTL, NO_ETCDCTL]],
  ['it is slow, and has its etcd', [WELL, 'etcd+other', 'etcd+other', 'etcd+other']],
])('an API server is left alone when %s', async (_, looks) => {
  expect(await outcome('watch', looks)).toBe('goes on');
});

test('an API server starts when etcd answers, and says why it has waited', async () => {
  expect(await outcome('await', [WELL])).toBe('');
  expect(await outcome('await', [ALONE, ALONE])).toBe('goes on');
  expect(await outcome('await', [ALONE, ALONE, WELL])).toMatch(/^Error: etcd does not answer/);
});
