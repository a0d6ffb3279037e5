import { expect, test } from '@jest/globals';
import { emptyState } from '../../../src/engine/state.ts';
import type { Context } from '../../../src/phases/context/context.ts';
import { hostsToVerify } from '../../../src/checks/verify/run.ts';
import { contextOf } from '../phases/context.ts';
import { installed } from '../phases/installed.ts';

const judged = (context: Context): string[] => hostsToVerify(context).map(({ name }) => name);

test('hosts that a limit leaves for later are not judged', () => {
  expect(judged({ ...contextOf(), limit: ['cp-1', 'w-1'] })).toEqual(['cp-1', 'w-1']);
});

test('without a limit none is left for later', () => {
  expect(judged(contextOf())).toEqual(['cp-1', 'w-1', 'w-2']);
});

test('hosts beside the limit are judged where they are installed, or were: the cluster still has their nodes', () => {
  const { context, states } = installed(contextOf());
  expect(judged({ ...context, states: { ...states, 'w-2': emptyState }, limit: ['cp-1'] })).toEqual(['cp-1', 'w-1', 'w-2']);
});
