import { describe, expect, test } from '@jest/globals';
import { apply } from '../../../playbooks/apply.ts';
import { repair } from '../../../playbooks/repair.ts';
import { DAY } from '../../../src/base/time.ts';
import { makePlan } from '../../../src/engine/plan.ts';
import type { Step } from '../../../src/engine/step.ts';
import type { Context } from '../../../src/phases/context/context.ts';
import { certificatesOf, certificateState, type IssueParameters } from '../../../src/phases/issue-certificates.ts';
import type { CertificateSpec } from '../../../src/pki/types.ts';
import { RUNNING_PROBE } from '../../../src/view/running.ts';
import { contextOf } from './context.ts';
import { installed } from './installed.ts';

const { context: whole } = installed(contextOf());
const total = Object.keys(whole.inventory.certificates).length;

/** The installed cluster with certificates that have `left` days left, and this setting in its cluster file. */
function having(left: number, certificateDays?: number): Context {
  const notAfter = whole.now + left * DAY;
  const certificates = Object.fromEntries(
    Object.entries(whole.inventory.certificates).map(([key, issued]) => [key, { ...issued, notAfter }]),
  );
  return { ...whole, cluster: { ...whole.cluster, pki: { certificateDays } }, inventory: { ...whole.inventory, certificates } };
}

const stepsOf = (context: Context, playbook = apply): readonly Step[] => makePlan(playbook, context, context.states).steps;
const restarts = (steps: readonly Step[]): string[] => steps.flatMap(({ id, action }) => (action.kind === 'unit' ? [id] : []));
const issued = (steps: readonly Step[]): CertificateSpec[] =>
  steps.flatMap(({ action }) =>
    action.kind === 'local' && action.task === 'issue' ? (action.parameters as IssueParameters).certificates : [],
  );

describe('one-year certificates', () => {
  test('are all replaced by the next apply, without a restart', () => {
    const steps = stepsOf(having(300));
    expect(issued(steps).map(({ maxDays }) => maxDays)).toEqual(Array(total).fill(undefined));
    expect(restarts(steps)).toEqual([]);
  });

  test('are not drift', () => {
    expect(issued(stepsOf({ ...having(300), intent: { verb: 'repair' } }, repair))).toEqual([]);
  });

  test('stay with certificateDays: 365', () => {
    expect(issued(stepsOf(having(300, 365)))).toEqual([]);
  });
});

describe('pki.certificateDays', () => {
  test('shortens existing certificates, and those that kubelets renew', () => {
    const steps = stepsOf(having(3650, 90));
    expect(issued(steps).map(({ maxDays }) => maxDays)).toEqual(Array(total).fill(90));
    expect(restarts(steps)).toEqual(['cp-1/kube-controller-manager/unit']);
    expect(JSON.stringify(steps)).toContain('--cluster-signing-duration=2160h');
  });

  test('at its minimum has apply renew before status fails', () => {
    expect([41, 39].map((left) => issued(stepsOf(having(left, 60))).length)).toEqual([0, total]);
  });

  /** The hosts whose certificates are all renewed by an upgrade that has finished w-1. */
  function renewed(from: Context, back = false): string[] {
    const states = Object.fromEntries(
      Object.entries(from.states).map(([name, state]) => {
        const running = `runs kubelet ${name === 'w-1' ? from.versions.kubernetes : '1.36.3'}`;
        return [name, { ...state, probes: { ...state.probes, [RUNNING_PROBE.name]: running } }];
      }),
    );
    const context: Context = { ...from, states, intent: { verb: 'upgrade', upgrade: { force: false, timeout: 1, back } } };
    return context.cluster.hosts
      .filter((host) => certificatesOf(context, host).every((spec) => !certificateState(context, host, spec).current))
      .map(({ name }) => name);
  }

  test('has an upgrade renew new certificates too, on the hosts that it has not finished', () => {
    expect(renewed(having(360, 365))).toEqual(['cp-1', 'w-2']);
    expect([renewed(having(360, 365), true), renewed(whole)]).toEqual([[], []]);
  });
});
