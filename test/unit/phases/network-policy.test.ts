import { describe, expect, test } from '@jest/globals';
import { apply } from '../../../playbooks/apply.ts';
import { artifactsOf } from '../../../src/components/declare.ts';
import { makePlan } from '../../../src/engine/plan.ts';
import type { Context } from '../../../src/phases/context/context.ts';
import { contextOf, stuck } from './context.ts';
import { installed } from './installed.ts';

const OFF = '  network: { networkPolicy: false }';
const stepsOf = (context: Context) => makePlan(apply, context, context.states).steps;
const startsIn = (context: Context) => stepsOf(context).flatMap(({ id, action }) => (action.kind === 'unit' ? id : []));

function changed(from: string, to: string): Context {
  return { ...installed(contextOf(to)).context, states: installed(contextOf(from)).states };
}

describe('kube-router', () => {
  test('starts on every node by default, once it has its permissions', () => {
    const starts = stepsOf(contextOf()).filter(({ id }) => id.endsWith('/kube-router/unit'));
    expect(starts.map(({ host }) => host)).toEqual(['cp-1', 'w-1', 'w-2']);
    for (const { needs } of starts) expect(needs).toContain('cp-1/addons/access');
  });

  test('is neither installed nor bundled with networkPolicy: false', () => {
    const context = contextOf(OFF);
    expect(stepsOf(context).filter(({ id }) => /kube-router|ipset/.test(id))).toEqual([]);
    expect(artifactsOf(context, 'amd64').map(({ name }) => name)).not.toContain('kube-router');
  });

  test('is added to a running cluster without restarting anything', () => {
    const context = changed(OFF, '');
    expect(startsIn(context)).toEqual(['cp-1', 'w-1', 'w-2'].map((host) => `${host}/kube-router/unit`));
    expect(stuck(stepsOf(context))).toEqual([]);
  });

  test('is removed from every node without restarting anything', () => {
    const context = changed('', OFF);
    const removals = stepsOf(context).filter(({ id }) => id.endsWith('/kube-router/withdraw'));
    expect(removals.map(({ host, undoes }) => undoes?.includes(`${host}/kube-router/unit`))).toEqual([true, true, true]);
    expect(startsIn(context)).toEqual([]);
  });
});
