import { describe, expect, test } from '@jest/globals';
import { apply } from '../../../playbooks/apply.ts';
import { renew } from '../../../playbooks/renew.ts';
import { loadUnits } from '../../../src/components/systemd.ts';
import { makePlan } from '../../../src/engine/plan.ts';
import type { Step } from '../../../src/engine/step.ts';
import type { Context } from '../../../src/phases/context/context.ts';
import { warnOfFormerCertificates } from '../../../src/phases/former-certificates.ts';
import { createCa } from '../../../src/pki/ca.ts';
import { namedCertificates } from '../../../src/verbs/certificates.ts';
import { CUT_OFF_PROBE } from '../../../src/view/cut-off.ts';
import { IDENTITY_PROBE } from '../../../src/view/kubelet-identity.ts';
import { contextOf, stuck } from './context.ts';
import { installed } from './installed.ts';

const planned = (context: Context, names: readonly string[] = []): readonly Step[] =>
  makePlan(renew, { ...context, intent: { verb: 'renew', certificates: namedCertificates(context, names) } }, context.states).steps;
const ids = (steps: readonly Step[]): string[] => steps.map(({ id }) => id);
const restarts = (steps: readonly Step[]): string[] => ids(steps.filter(({ action }) => action.kind === 'unit'));

describe('a renewal', () => {
  test('without names issues every certificate, and restarts nothing where all daemons read theirs again', () => {
    const { context } = installed(contextOf());
    const steps = planned(context);
    const written = steps.flatMap(({ host, action }) =>
      action.kind === 'file' && 'ref' in action.content && action.content.ref.startsWith('certificate:')
        ? [`${host} ${action.content.ref}`]
        : [],
    );
    expect(written).toHaveLength(Object.keys(context.inventory.certificates).length);
    expect(restarts(steps)).toEqual([]);
    expect(stuck(steps)).toEqual([]);
  });

  test('restarts what does not read its certificate again, a node after the other', () => {
    const { context } = installed(contextOf('  network: { flannel: { store: etcd } }'));
    const steps = planned(context, ['flannel-etcd']);
    expect(restarts(steps)).toEqual(['cp-1/flanneld/unit', 'w-1/flanneld/unit', 'w-2/flanneld/unit']);
    expect(steps.find(({ change }) => change === 'w-1/node')!.needs).toContain('cp-1/ready/units');
  });

  test('restarts kubelets that would go on showing the former serving certificate', () => {
    const { context } = installed(contextOf('  kubernetes: { version: 1.35.12 }'));
    expect(restarts(planned(context, ['kubelet-server']))).toEqual(['cp-1/kubelet/unit', 'w-1/kubelet/unit', 'w-2/kubelet/unit']);
  });

  test('names those of them that are left to apply', () => {
    const etcd = '  network: { flannel: { store: etcd } }';
    const { context, states } = installed(contextOf(etcd));
    const changed = { ...installed(contextOf(`${etcd}\n  components: { flanneld: { args: { v: 3 } } }`)).context, states };
    const warnings = (of: Context, name: string): unknown[] => {
      const events: unknown[] = [];
      warnOfFormerCertificates(
        { ...of, intent: { verb: 'renew', certificates: namedCertificates(of, [name]) } },
        { emit: (event) => events.push(event) },
      );
      return events;
    };
    expect(restarts(planned(changed, ['w-1/flannel-etcd']))).toEqual([]);
    expect(warnings(changed, 'w-1/flannel-etcd')).toMatchObject([{ message: expect.stringMatching(/: flanneld.service on w-1$/) }]);
    expect([...warnings(changed, 'kube-proxy'), ...warnings(context, 'flannel-etcd')]).toEqual([]);
  });

  test('of one certificate of one host does nothing else, and leaves other settings to apply', () => {
    const { states } = installed(contextOf());
    const { context } = installed(contextOf('  components: { etcd: { args: { max-snapshots: "3" } } }'));
    expect(ids(planned({ ...context, states }, ['cp-1/etcd-peer']))).toEqual([
      'operator/issue-certificates/cp-1',
      'cp-1/etcd/file/etc/etcd/pki/peer.key',
      'cp-1/etcd/file/etc/etcd/pki/peer.crt',
    ]);
  });

  test('of a certificate that is none names those that there are', () => {
    const { context } = installed(contextOf());
    expect(() => namedCertificates(context, ['etcd-peer', 'w-1/etcd-peer', 'apiserver'])).toThrow(
      expect.objectContaining({
        code: 'CERTIFICATE_UNKNOWN',
        message: 'no host has a certificate w-1/etcd-peer and apiserver',
        hint: expect.stringMatching(/kube-apiserver.*HOST\/NAME/),
      }),
    );
  });
});

describe('certificates that have all ended', () => {
  function late({ context }: { context: Context }): Context {
    const ended = Object.entries(context.inventory.certificates).map(
      ([key, issued]) => [key, { ...issued, notAfter: context.now }] as const,
    );
    return { ...context, inventory: { ...context.inventory, certificates: Object.fromEntries(ended) } };
  }

  test('are issued for all hosts at once; the control plane restarts with them, and nodes when the API answers', () => {
    const context = late(installed(contextOf()));
    const steps = planned(context);
    const revived = steps.filter(({ phase }) => phase.startsWith('revive'));
    const node = 'api-endpoint.service, kubelet.service, flanneld.service, kube-proxy.service, kube-router.service';
    expect(revived.map(({ host, summary, needs }) => [host, summary.replace(/.*: /, ''), needs])).toEqual([
      ['cp-1', 'kube-apiserver.service, kube-controller-manager.service, kube-scheduler.service', []],
      ['cp-1', node, ['cp-1/addons/api']],
      ['w-1', node, ['cp-1/addons/api']],
      ['w-2', node, ['cp-1/addons/api']],
    ]);
    expect(steps.filter(({ change }) => change !== undefined)).toEqual([]);
    expect(ids(steps)).toEqual(expect.arrayContaining(['cp-1/ready/units', 'w-1/ready/units']));
    // A stop cancels a reload.
    expect(ids(steps).filter((id) => id.endsWith('/reload'))).toEqual([]);
    expect(stuck(steps)).toEqual([]);
  });

  test('of a kubelet alone, which had renewed its own before it was switched off, restart nothing else', async () => {
    const { context } = installed(contextOf());
    const { certificatePem } = await createCa('kubelet-client', { cluster: 'c', now: context.now - 3651 * 86_400_000 });
    const state = context.states['w-1']!;
    const states = { ...context.states, 'w-1': { ...state, probes: { ...state.probes, [IDENTITY_PROBE.name]: certificatePem } } };
    const steps = makePlan(apply, { ...context, states }, states).steps;
    expect(steps.map(({ id, action }) => [id, 'script' in action && action.script])).toEqual([
      [
        'w-1/revive/note',
        'mkdir -p /run/slipway/cut-off\nfor s_unit in kubelet.service; do systemctl show -P InvocationID "$s_unit" >/run/slipway/cut-off/"$s_unit"; done',
      ],
      [
        'w-1/revive/node',
        `systemctl stop kubelet.service\nrm -f /var/lib/kubelet/pki/kubelet-client-*.pem\n${loadUnits('kubelet.service')}\nsystemctl start --no-block kubelet.service`,
      ],
      ['w-1/ready/units', false],
    ]);
  });
});

describe('a renewal of ended certificates that was interrupted', () => {
  const { context } = installed(contextOf());
  const revivedBy = (changed: Partial<Context>): string[] =>
    makePlan(apply, { ...context, ...changed }, changed.states ?? context.states)
      .steps.filter(({ phase }) => phase.startsWith('revive'))
      .map(({ host, summary }) => summary.replace(/.*:/, host));

  test('restarts what has not got its new one, and nothing that has', () => {
    const certificates = { ...context.inventory.certificates };
    const [lacking, having] = [certificates['w-1/kube-proxy']!, certificates['w-2/kube-proxy']!];
    certificates['w-1/kube-proxy'] = { ...lacking, certificateSha256: 'new', endedSha256: lacking.certificateSha256 };
    certificates['w-2/kube-proxy'] = { ...having, endedSha256: 'old' };
    expect(revivedBy({ inventory: { ...context.inventory, certificates } })).toEqual(['w-1 kube-proxy.service']);
  });

  test('restarts what its host has noted, if that is ours', () => {
    const state = context.states['w-1']!;
    const probes = { ...state.probes, [CUT_OFF_PROBE.name]: 'flanneld.service\nssh.service\nkube-apiserver.service' };
    const states = { ...context.states, 'w-1': { ...state, probes } };
    expect(revivedBy({ states })).toEqual(['w-1 flanneld.service']);
    // Or the note would not end while runs fail.
    expect(ids(makePlan(apply, { ...context, states }, states).steps)).not.toContain('w-1/revive/note');
  });
});
