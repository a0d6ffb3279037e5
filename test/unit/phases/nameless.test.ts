import { describe, expect, test } from '@jest/globals';
import { emptyState } from '../../../src/engine/state.ts';
import type { Context } from '../../../src/phases/context/context.ts';
import { cautions } from '../../../src/phases/reset/limited.ts';
import { isAway } from '../../../src/phases/rollout/away.ts';
import { refuseMoved } from '../../../src/verbs/open/limit.ts';
import { NODES_PROBE } from '../../../src/view/nodes.ts';
import { nodesProbe } from '../../helpers/node-lines.ts';
import { contextOf } from './context.ts';

const base = contextOf();
const [plane, first, second] = base.cluster.hosts;
const inFile = [plane!, ...[first!, second!].map((host) => ({ ...host, name: host.address, named: false }))];
const nodeNames = { [first!.address]: 'w-1', [second!.address]: 'w-2' };

describe('workers without a name in the cluster file, which were not read', () => {
  const context: Context = {
    ...base,
    cluster: { ...base.cluster, hosts: inFile },
    limit: ['cp-1'],
    facts: { 'cp-1': base.facts['cp-1']! },
    states: { 'cp-1': { ...emptyState, probes: { [NODES_PROBE.name]: nodesProbe('ready cp-1 True\nready w-1 True\nready w-2 Unknown') } } },
    nodeNames,
  };

  test('are not left behind by a reset of the only control plane', () => {
    expect(() => cautions(context, new Set())).toThrow(`destroys the whole cluster, and ${first!.address} would be orphaned`);
  });

  test('are away when their nodes are', () => {
    expect(inFile.map((host) => isAway(context, host))).toEqual([false, false, true]);
  });
});

test('a name that was noted is not taken for a host that has changed places with another', () => {
  const hosts = [plane!, { ...first!, name: 'w-2', named: false }, { ...second!, name: 'w-1', named: false }];
  const told = (word: string) => () =>
    refuseMoved({ ...base, cluster: { ...base.cluster, hosts }, nodeNames }, { hosts: inFile, given: [word] });
  for (const word of ['w-1', '!w-2']) expect(told(word)).toThrow(`${first!.address} was w-1, and is w-2 now`);
  for (const word of ['cp-1', first!.address]) expect(told(word)).not.toThrow();
});
