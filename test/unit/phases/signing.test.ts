import { describe, expect, test } from '@jest/globals';
import { apply } from '../../../playbooks/apply.ts';
import { makePlan } from '../../../src/engine/plan.ts';
import type { Step } from '../../../src/engine/step.ts';
import type { Context } from '../../../src/phases/context/context.ts';
import { certificatesOf, wantsSignature } from '../../../src/phases/issue-certificates.ts';
import { specDigest, unsigned } from '../../../src/pki/status.ts';
import type { Inventory, Requested } from '../../../src/pki/types.ts';
import { refuseUnsigned } from '../../../src/checks/guards/unsigned.ts';
import { join } from '../../../src/verbs/join.ts';
import type { OpenCluster } from '../../../src/verbs/open/cluster.ts';
import { contextOf } from './context.ts';
import { digest, installed } from './installed.ts';

const DAY = 86_400_000;
const whole = withYearlyCertificates(installed(contextOf()).context);

function withYearlyCertificates(context: Context): Context {
  const notAfter = context.now + 365 * DAY;
  const certificates = Object.entries(context.inventory.certificates).map(([key, issued]) => [key, { ...issued, notAfter }] as const);
  const cluster = { ...context.cluster, pki: { certificateDays: 365 } };
  return { ...context, cluster, inventory: { ...context.inventory, certificates: Object.fromEntries(certificates) } };
}

const [cp] = whole.cluster.hosts;

/** The etcd authority of an installed cluster has its key elsewhere. */
function elsewhere(changes: Partial<Context> = {}, requests: Inventory['requests'] = {}): Context {
  const { keySha256: _, ...etcd } = whole.inventory.authorities.etcd!;
  const inventory = { ...whole.inventory, authorities: { ...whole.inventory.authorities, etcd }, requests };
  return { ...whole, inventory, ...changes };
}

const planned = (context: Context): readonly Step[] => {
  const { steps } = makePlan(apply, context, context.states);
  refuseUnsigned(steps, context);
  return steps;
};

/** Names of certificates that somebody is asked to sign. */
const wanted = (context: Context): string[] =>
  certificatesOf(context, cp!).flatMap((spec) => (wantsSignature(context, cp!, spec) ? [spec.name] : []));

function signed(name: string): Record<string, Requested> {
  const spec = certificatesOf(whole, cp!).find((each) => each.name === name)!;
  const answer = { certificateSha256: digest('8'), notAfter: whole.now + 300 * DAY };
  const request = {
    generation: 1,
    authority: 'etcd',
    spec: specDigest(spec, 1),
    requestSha256: digest('6'),
    keySha256: digest('7'),
  } as const;
  return { [`cp-1/${name}`]: { ...request, ...answer } };
}

describe('an authority that signs elsewhere', () => {
  test('holds nothing up while its certificates are good, and asks for new ones in time', () => {
    expect([planned(elsewhere()), wanted(elsewhere())]).toEqual([[], []]);
    const late = elsewhere({ now: whole.now + 300 * DAY });
    expect(wanted(late)).toEqual(['etcd-server', 'etcd-peer']);
    // All others are renewed meanwhile.
    const issued = JSON.stringify(planned(late).flatMap(({ action }) => (action.kind === 'local' ? [action.parameters] : [])));
    expect(issued).toContain('kube-apiserver');
    expect(issued).not.toContain('etcd-peer');
  });

  test('stops a plan that needs a certificate of it before anything is done, and says what to do', () => {
    const ended = elsewhere({ now: whole.now + 366 * DAY });
    expect(() => planned(ended)).toThrow(
      expect.objectContaining({
        code: 'CERTIFICATES_UNSIGNED',
        category: 'refused',
        message: '2 certificates must be signed where the CA key is kept: cp-1/etcd-server, cp-1/etcd-peer',
      }),
    );
  });

  test('names what to ask it for where certificates are renewed before their time', () => {
    const context = elsewhere({ intent: { verb: 'request', certificates: new Set(Object.keys(whole.inventory.certificates)) } });
    expect(() => planned(context)).toThrow(
      expect.objectContaining({ hint: expect.stringContaining('slipway certs requests etcd-server etcd-peer writes') }),
    );
  });

  test('cannot be asked for a host that joins before that is in the cluster file, and says so', async () => {
    const refusing = { cluster: whole.cluster, limit: ['w-2'], emit: () => {}, gather: () => Promise.reject(unsigned(['w-2/kubelet'])) };
    const joining = (edit?: () => string): Promise<unknown> =>
      join(refusing as unknown as OpenCluster, { edit, confirm: async () => true });
    await expect(joining(() => 'with w-2')).rejects.toMatchObject({
      code: 'CERTIFICATES_UNSIGNED',
      hint: expect.stringMatching(/^write w-2 to the cluster file first.*slipway certs requests/),
    });
    await expect(joining()).rejects.toMatchObject({ hint: expect.stringMatching(/^slipway certs requests/) });
  });

  test('has what came back signed given to its host once', () => {
    const context = elsewhere({}, signed('etcd-peer'));
    expect(planned(context).map(({ summary }) => summary)[0]).toBe('issue 1 certificate for cp-1 (etcd-peer)');
    const issued = { ...whole.inventory.certificates['cp-1/etcd-peer']!, keySha256: digest('7'), notAfter: whole.now + 300 * DAY };
    const state = whole.states['cp-1']!;
    const { keyPath } = certificatesOf(whole, cp!).find(({ name }) => name === 'etcd-peer')!;
    const files = { ...state.files, [keyPath]: { ...state.files[keyPath]!, sha256: digest('7') } };
    const after = {
      ...context,
      inventory: { ...context.inventory, certificates: { ...context.inventory.certificates, 'cp-1/etcd-peer': issued } },
      states: { ...whole.states, 'cp-1': { ...state, files } },
    };
    expect(planned(after)).toEqual([]);
  });

  test('is asked for all certificates when it takes the place of another one', () => {
    const { etcd } = whole.inventory.authorities;
    const other = { generation: 2, certificateSha256: digest('9'), notAfter: etcd!.notAfter, since: 0 };
    const context: Context = {
      ...whole,
      inventory: { ...whole.inventory, authorities: { ...whole.inventory.authorities, etcd: { ...etcd!, other } } },
    };
    expect(wanted(context)).toEqual(['etcd-server', 'etcd-peer']);
    expect(planned(context)).toMatchObject([{ id: 'cp-1/prepare-host/rotations' }]);
    expect(() => planned({ ...context, intent: { verb: 'rotate', advancing: new Set(['etcd']) } })).toThrow(
      expect.objectContaining({ code: 'CERTIFICATES_UNSIGNED' }),
    );
  });
});
