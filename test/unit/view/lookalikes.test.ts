import { expect, test } from '@jest/globals';
import { emptyState } from '../../../src/engine/state.ts';
import { wantedVersions } from '../../../src/phases/context/versions.ts';
import { MEMBERS_PROBE, membersFrom } from '../../../src/view/members.ts';
import { toNodes } from '../../../src/view/nodes.ts';
import { RUNNING_PROBE, runningOn } from '../../../src/view/running.ts';
import { snapshots, UPGRADES_PROBE } from '../../../src/view/upgrades.ts';
import { membersProbe } from '../../helpers/member-lines.ts';
import { nodeObjects } from '../../helpers/node-lines.ts';
import { contextOf } from '../phases/context.ts';

test.each(['3.6.0x', '01.2.3', '1.2.3-', '1.2.99999999999999999999'])('%s only looks like a version, and counts as not told', (text) => {
  const probes = { [RUNNING_PROBE.name]: `runs etcd ${text}\nruns kubelet ${text}`, [UPGRADES_PROBE.name]: `${text}-to-1.36.3.db` };
  const context = { ...contextOf(), states: { 'cp-1': { ...emptyState, probes } } };
  expect(wantedVersions(context)['cp-1']).toEqual(context.versions);
  expect(runningOn(context, 'cp-1').versions).toEqual({});
  expect(snapshots(context)).toEqual([]);
  expect(toNodes(nodeObjects(`version w-1 v${text}`)).get('w-1')!.version).toBeUndefined();
});

test('a member of etcd at what only looks like a URL is refused in the name of the host that lists it', () => {
  const probes = { [MEMBERS_PROBE.name]: membersProbe('member, 1a, started, cp-1, https://a:b:c, https://a:2379, false') };
  expect(() => membersFrom({ states: { 'cp-1': { ...emptyState, probes } } }, contextOf().cluster.hosts[0]!)).toThrow('cp-1 lists');
});
