import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from '@jest/globals';
import type { Host } from '../../../src/config/cluster.ts';
import type { Context } from '../../../src/phases/context/context.ts';
import type { Runner } from '../../../src/remote/runner.ts';
import type { OpenCluster } from '../../../src/verbs/open/cluster.ts';
import { remove } from '../../../src/verbs/remove.ts';
import type { Proposal } from '../../../src/verbs/run.ts';
import { MEMBER_HEALTH, MEMBERS_PROBE, peerUrl } from '../../../src/view/members.ts';
import { RUNNING_PROBE } from '../../../src/view/running.ts';
import { contextOf } from '../phases/context.ts';
import { telling } from '../phases/going.ts';
import { installed } from '../phases/installed.ts';

const directory = await mkdtemp(join(tmpdir(), 'slipway-remove-'));
const file = join(directory, 'cluster.yaml');
await writeFile(file, 'spec:\n  hosts:\n    - { name: cp-1 }\n    - { name: w-1 }\n    - { name: w-2 }\n');
afterAll(() => rm(directory, { recursive: true }));

const EMPTY_LIST = JSON.stringify({ metadata: {}, items: [] });
const VERSION = contextOf().versions.kubernetes;
const RUNS = `runs kube-apiserver ${VERSION}
flag kube-apiserver service-cluster-ip-range=10.96.0.0/16
flag kube-apiserver service-account-issuer=https://kubernetes.default.svc.cluster.local
flag kube-controller-manager cluster-cidr=10.244.0.0/16`;

/** cp-1 with its etcd on w-1, and w-2 that is to go; the cluster file has got `spec` since. */
function edited(spec: string, role: 'etcd' | 'worker' = 'etcd'): Context {
  const roles: Host['roles'][] = [['control-plane', 'worker'], ['etcd'], [role]];
  const laidOut = (text: string): Context =>
    contextOf(text, (cluster) => ({ ...cluster, hosts: cluster.hosts.map((host, i) => ({ ...host, roles: roles[i]! })) }));
  const { context: made } = installed(laidOut(''));
  const { cluster, versions } = laidOut(spec);
  const members = cluster.hosts
    .filter((host) => host.roles.includes('etcd'))
    .map((host, i) => `member, ${i}abc, started, ${host.name}, ${peerUrl(host)}, , false`);
  const context = { ...made, cluster, versions, observer: 'cp-1', limit: ['w-2'] };
  return telling(
    telling(context, ['cp-1', MEMBERS_PROBE], () => members.join('\n')),
    ['cp-1', RUNNING_PROBE],
    () => RUNS,
  );
}

/** What somebody is asked to agree to. */
async function proposed(context: Context): Promise<Proposal> {
  const health = JSON.stringify(context.cluster.hosts.map((host) => ({ endpoint: peerUrl(host), health: true })));
  const runner = {
    run: async (script: string) => ({
      stdout: script === MEMBER_HEALTH ? health : script.includes(' get --raw ') ? EMPTY_LIST : '',
      code: 0,
    }),
  } as unknown as Runner;
  const open: Partial<OpenCluster> = {
    ...{ file, cluster: context.cluster, limit: ['w-2'], emit: () => {}, stop: new AbortController().signal },
    gather: async () => ({ context, states: context.states, stamps: {} }),
    runner: async () => runner,
  };
  const asked: Proposal[] = [];
  const confirm = async (proposal: Proposal): Promise<boolean> => (asked.push(proposal), false);
  await remove(open as OpenCluster, { removal: { dead: false, force: false, timeout: 300 }, confirm });
  return asked[0]!;
}

test.each(['clusterDomain: other.local', 'serviceCidr: 10.97.0.0/16', 'podCidr: 10.245.0.0/16'])(
  'with %s in the cluster file a worker can go, and a member of etcd cannot',
  async (field) => {
    const spec = `  network: { ${field} }`;
    await expect(proposed(edited(spec))).rejects.toMatchObject({ code: 'FIELD_FIXED', category: 'refused' });
    await expect(proposed(edited(spec, 'worker'))).resolves.toBeDefined();
  },
);

test('a member is not kept by what it runs with itself', async () => {
  await expect(proposed(telling(edited(''), ['w-2', RUNNING_PROBE], () => 'flag etcd data-dir=/elsewhere'))).resolves.toBeDefined();
});

test('it is shown what changes in the unit of an API server', async () => {
  const { diffs } = await proposed(edited('  components: { kube-apiserver: { args: { some-flag: 7 } } }'));
  expect(diffs['cp-1/kube-apiserver/file/etc/systemd/system/kube-apiserver.service']).toMatch(/^\+.*--some-flag=7/m);
});

test('an API server keeps its version, whatever the cluster file says', async () => {
  const { plan } = await proposed(edited('  kubernetes: { version: 1.35.4 }'));
  expect(plan.steps).toEqual((await proposed(edited(''))).plan.steps);
});

test('an API server of a version that is not in the catalog does not get that of the cluster file', async () => {
  const unknown = (context: Context): Context => telling(context, ['cp-1', RUNNING_PROBE], (told) => told.replace(VERSION, '1.99.0'));
  await expect(proposed(unknown(edited('')))).rejects.toMatchObject({ code: 'ARTIFACT_VERSION_UNKNOWN' });
  await expect(proposed(unknown(edited('', 'worker')))).resolves.toBeDefined();
});
