import { describe, expect, test } from '@jest/globals';
import { repair } from '../../../playbooks/repair.ts';
import { rotate } from '../../../playbooks/rotate.ts';
import { kubelet } from '../../../src/components/kubelet.ts';
import { PKI } from '../../../src/components/topology.ts';
import { makePlan } from '../../../src/engine/plan.ts';
import type { Step } from '../../../src/engine/step.ts';
import type { Context } from '../../../src/phases/context/context.ts';
import { STAGES_PROBE } from '../../../src/phases/context/identity.ts';
import { foreignUnits } from '../../../src/phases/foreign/units.ts';
import { certificatesOf } from '../../../src/phases/issue-certificates.ts';
import { installOn } from '../../../src/phases/steps/install.ts';
import { identityProblem } from '../../../src/checks/guards/identity.ts';
import { IDENTITY_PROBE } from '../../../src/view/kubelet-identity.ts';
import { createCa } from '../../../src/pki/ca.ts';
import { advanced, stagesTaken, type Rotatable } from '../../../src/pki/rotation.ts';
import { specDigest } from '../../../src/pki/status.ts';
import { authorities, type CaName, type CaRecord, type Inventory, type SecretRecord } from '../../../src/pki/types.ts';
import { contextOf, stuck } from './context.ts';
import { digest, installed } from './installed.ts';

const { context: whole } = installed(
  contextOf('', (cluster) => ({
    ...cluster,
    hosts: cluster.hosts.map((host) => ({ ...host, roles: host.name === 'w-2' ? ['worker'] : ['control-plane', 'etcd', 'worker'] })),
  })),
);

/** The state directory, so many stages later. */
function after(stages: number, names: readonly Rotatable[]): Inventory {
  let { inventory } = whole;
  for (let i = 0; i < stages; i++)
    for (const name of names) {
      const authority = inventory.authorities[name as 'etcd'];
      if (authority) {
        const made = { ...authority, generation: 2, certificateSha256: digest('7') };
        const next = advanced<CaRecord>(authority, 0, made);
        inventory = { ...inventory, authorities: { ...inventory.authorities, [name]: next } };
      } else {
        const next = advanced<SecretRecord>(inventory.secrets[name] ?? { generation: 1, sha256: '' }, 0, {
          generation: 2,
          sha256: digest('8'),
        });
        inventory = { ...inventory, secrets: { ...inventory.secrets, [name]: next } };
      }
    }
  return inventory;
}

const planned = (stages: number, names: readonly Rotatable[]): readonly Step[] => {
  const context: Context = { ...whole, inventory: after(stages, names), intent: { verb: 'rotate', advancing: new Set(names) } };
  return makePlan(rotate, context, context.states).steps;
};
const restarted = (steps: readonly Step[]): string[] => steps.flatMap(({ id, action }) => (action.kind === 'unit' ? [id] : []));
const written = (steps: readonly Step[]): string[] =>
  steps.flatMap(({ host, action }) => (host === 'cp-1' && action.kind === 'file' ? [action.path.replace(/.*\//, '')] : [])).sort();

test('servers know how far their keys are rotated, and refuse a state directory of before', () => {
  expect([0, 1, 2, 3, 4].map((stages) => stagesTaken(after(stages, ['etcd', 'encryption-key'])))).toEqual([0, 2, 4, 6, 6]);
  const told = planned(1, ['etcd']).filter(({ id }) => id.endsWith('/rotations'));
  expect(told).toMatchObject(['cp-1', 'w-1'].map((host) => ({ host, action: { content: { text: '2\n' } } })));

  const problem = (host: string, stages: number, restoring = false): string | undefined => {
    const state = whole.states[host]!;
    const states = { ...whole.states, [host]: { ...state, probes: { ...state.probes, [STAGES_PROBE.name]: '2' } } };
    return identityProblem({ ...whole, states, inventory: after(stages, ['etcd']) }, { directory: 'here', restoring })?.code;
  };
  expect([1, 2, 3].map((stages) => problem('cp-1', stages))).toEqual(['CLUSTER_STATE_OUTDATED', undefined, undefined]);
  // A worker has no say in it, and a backup brings its own keys.
  expect([problem('w-2', 1), problem('cp-1', 1, true)]).toEqual([undefined, undefined]);
});

describe('a rotation of the authorities', () => {
  test('restarts everything in turns until the new ones are accepted, and issues nothing', () => {
    const steps = planned(0, authorities);
    expect(stuck(steps)).toEqual([]);
    expect(written(steps)).toEqual(
      expect.arrayContaining(['ca.crt', 'client-ca.crt', 'etcd-ca.crt', 'front-proxy-ca.crt', 'kubelet-ca.crt']),
    );
    expect(written(steps).filter((name) => name.endsWith('.key'))).toEqual([]);
    expect(restarted(steps)).toEqual(
      expect.arrayContaining(['cp-1/etcd/unit', 'w-1/kube-apiserver/unit', 'w-2/kubelet/unit', 'w-2/kube-proxy/unit']),
    );
    expect(steps.filter(({ action, change }) => action.kind === 'unit' && change === undefined)).toEqual([]);
  });

  test('has all certificates from the new ones then; only who signs or has renewed its own restarts', () => {
    const steps = planned(1, authorities);
    expect(stuck(steps)).toEqual([]);
    const certificates = steps.filter(
      ({ action }) => action.kind === 'file' && 'ref' in action.content && action.content.ref.startsWith('certificate:'),
    );
    expect(certificates).toHaveLength(Object.keys(whole.inventory.certificates).length);
    expect(new Set(restarted(steps).map((id) => id.split('/')[1]))).toEqual(new Set(['kube-controller-manager', 'kubelet']));
  });
});

test('a rotation of keys restarts API servers alone, and what signs; the old encryption key goes when nothing is encrypted with it', () => {
  const names = ['service-account.key', 'encryption-key'] as const;
  const components = (stages: number): Set<string | undefined> => new Set(restarted(planned(stages, names)).map((id) => id.split('/')[1]));
  expect([components(0), components(1)]).toEqual([new Set(['kube-apiserver']), new Set(['kube-apiserver', 'kube-controller-manager'])]);
  const last = planned(2, names);
  expect(last.find(({ id }) => id === 'operator/issue-certificates/cluster')!.needs).toEqual(['operator/rotation/rewritten']);
  // CoreDNS has a token that the old key has signed.
  const servers = ['cp-1', 'w-1'].map((host) => `${host}/kube-apiserver/serves`);
  expect(last.find(({ id }) => id === 'cp-1/rotation/services')!.needs).toEqual(servers);
});

test('cluster services start anew when an authority is dropped that they have read', () => {
  const restarts = (stages: number, name: Rotatable): boolean => planned(stages, [name]).some(({ id }) => id === 'cp-1/rotation/services');
  expect([restarts(2, 'kubernetes'), restarts(2, 'kubelet-server')]).toEqual([true, true]);
  expect([restarts(1, 'kubernetes'), restarts(2, 'etcd')]).toEqual([false, false]);
  expect(stuck(planned(2, authorities))).toEqual([]);
});

test.each([
  ['front-proxy', 'front-proxy-ca.crt'],
  ['kubelet-client', 'client-ca.crt'],
] as const)('extension API servers are told anew when no control plane has the former %s in its %s', (name, file) => {
  const told = (steps: readonly Step[]): Step | undefined => steps.find(({ id }) => id === 'cp-1/rotation/told');
  const files = ['cp-1', 'w-1'].map((host) => `${host}/kube-apiserver/file${PKI}/${file}`);
  expect(told(planned(2, [name]))!.needs).toEqual(expect.arrayContaining(files));
  // The run was interrupted when the files were written.
  const context: Context = { ...whole, inventory: after(3, [name]), intent: { verb: 'rotate', advancing: new Set() } };
  expect(told(makePlan(rotate, context, context.states).steps)).toBeDefined();
});

test('hosts to which a stage had not come are not taken for those of another cluster', () => {
  const { etcd } = whole.inventory.authorities;
  const trust = { generation: 2, sha256: digest('9'), before: etcd!.certificateSha256 };
  const late = {
    ...whole,
    inventory: { ...whole.inventory, authorities: { ...whole.inventory.authorities, etcd: { ...etcd!, trust } }, certificates: {} },
  };
  expect(late.cluster.hosts.flatMap((host) => foreignUnits(late, host))).toEqual([]);
  const strange = { ...trust, before: digest('5') };
  const other = {
    ...late,
    inventory: { ...late.inventory, authorities: { ...late.inventory.authorities, etcd: { ...etcd!, trust: strange } } },
  };
  expect(other.cluster.hosts.flatMap((host) => foreignUnits(other, host))).toContain('etcd.service');
});

test('kubelets drop what they have renewed once their authority was replaced, and run from what they did until then', () => {
  const unit = (stages: number): string =>
    JSON.stringify(
      installOn({ ...whole, inventory: after(stages, ['kubelet-client']) }, whole.cluster.hosts[0]!, kubelet)[0]!.inputs.at(-1),
    );
  expect([unit(0), unit(1), unit(2)].map((text) => text.includes('rm -f /var/lib/kubelet/pki/'))).toEqual([false, false, true]);
});

test('cluster services start anew also when the run that dropped the key of their tokens was interrupted', () => {
  const restarts = (stages: number): boolean => {
    const context: Context = {
      ...whole,
      inventory: after(stages, ['service-account.key']),
      intent: { verb: 'rotate', advancing: new Set() },
    };
    return makePlan(rotate, context, context.states).steps.some(({ id }) => id === 'cp-1/rotation/services');
  };
  expect([2, 3, 4].map(restarts)).toEqual([false, true, false]);
});

test('a kubelet that has renewed its certificate at the former authority gets another one, when controller managers have the new one', async () => {
  const made = async (): Promise<string> => (await createCa('kubelet-client', { cluster: 'c', now: whole.now })).certificatePem;
  const [former, kubeletSigner] = [await made(), await made()];
  const having = (certificate: string, from: Context): Context => {
    const state = from.states['w-2']!;
    const probes = { ...state.probes, [IDENTITY_PROBE.name]: certificate };
    return { ...from, kubeletSigner, states: { ...from.states, 'w-2': { ...state, probes } } };
  };
  const stepsFor = (context: Context, playbook = rotate): readonly Step[] => makePlan(playbook, context, context.states).steps;
  const revived = (steps: readonly Step[]): Step[] => steps.filter(({ phase }) => phase === 'revive-nodes');

  expect(revived(stepsFor(having(kubeletSigner, whole), repair))).toEqual([]);
  expect(revived(stepsFor(having(former, whole), repair))).toMatchObject([
    { host: 'w-2', action: { script: expect.stringContaining('rm -f /var/lib/kubelet/pki/kubelet-client-*.pem') } },
  ]);
  // It has not had its turn yet.
  const resumed = { ...whole, inventory: after(2, ['kubelet-client']) };
  expect(revived(stepsFor(having(former, resumed)))).toEqual([]);
  // It has joined meanwhile.
  const spec = certificatesOf(whole, whole.cluster.hosts.at(-1)!).find(({ name }) => name === 'kubelet')!;
  const { certificates } = resumed.inventory;
  const joined = { ...certificates, 'w-2/kubelet': { ...certificates['w-2/kubelet']!, spec: specDigest(spec, 2) } };
  const steps = stepsFor(having(former, { ...resumed, inventory: { ...resumed.inventory, certificates: joined } }));
  expect(revived(steps)[0]!.needs).toContain('w-1/kube-controller-manager/serves');
  expect(stuck(steps)).toEqual([]);
});

describe('an authority that has ended', () => {
  /** Its successor is in the state directory, and on no host. */
  function replacing(name: CaName, stages: 1 | 2): readonly Step[] {
    const inventory = after(stages, [name]);
    const record = inventory.authorities[name]!;
    const ended = stages === 1 ? { ...record, notAfter: 0 } : { ...record, other: { ...record.other!, notAfter: 0 } };
    const trust = { generation: 2, sha256: digest('9'), before: digest('c') };
    const context: Context = {
      ...whole,
      inventory: { ...inventory, authorities: { ...inventory.authorities, [name]: { ...ended, trust } } },
      intent: { verb: 'rotate', advancing: new Set(stages === 1 ? [name] : []) },
    };
    return makePlan(rotate, context, context.states).steps;
  }

  test.each([1, 2] as const)('leaves nobody who believed it waiting for a turn, at stage %i', (stages) => {
    for (const name of authorities) expect([name, stuck(replacing(name, stages))]).toEqual([name, []]);
    for (const name of ['etcd', 'kubernetes'] as const) {
      const steps = replacing(name, stages);
      expect(restarted(steps)).toContain(name === 'etcd' ? 'w-1/kube-apiserver/unit' : 'w-2/kubelet/unit');
      expect(restarted(steps.filter(({ change }) => change !== undefined))).toEqual([]);
      expect(steps.some(({ id }) => id === 'cp-1/rotation/services')).toBe(name === 'kubernetes');
    }
  });
});
