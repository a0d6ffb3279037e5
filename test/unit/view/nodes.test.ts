import { describe, expect, test } from '@jest/globals';
import { execa } from 'execa';
import { KUBECTL } from '../../../src/components/topology.ts';
import { emptyState, type HostState } from '../../../src/engine/state.ts';
import { clusterRecordsVersion } from '../../../src/view/formats.ts';
import { formatNodesOutput, NODES_PROBE, withAllNodes } from '../../../src/view/nodes-probe.ts';
import { hasSettings, nodesFrom } from '../../../src/view/nodes.ts';
import { nodesProbe, settingLines } from '../../helpers/node-lines.ts';
import { scriptedApi } from '../../helpers/scripted-api.ts';

const stateOf = (nodes: string): HostState => ({ ...emptyState, probes: { nodes } });
const nodesOf = (objects: readonly object[], records: readonly object[] = []) => nodesFrom(stateOf(formatNodesOutput(objects, records)));
const named = (name: string): object => ({ metadata: { name } });
const record = { metadata: { name: 'slipway-nodes' }, data: { 'w-1': 'disk a.b/c:NoSchedule', 'w-3': 'disk' } };

describe('nodes', () => {
  test('are what the API has of each, whatever a kubelet writes', () => {
    const node = {
      metadata: { name: 'w-1', labels: { disk: 'ssd' }, annotations: { note: 'any\ntext' } },
      spec: { unschedulable: true, podCIDR: '$(id)', taints: [{ key: 'a.b/c', effect: 'NoSchedule' }] },
      status: {
        conditions: [
          { type: 'Ready', status: 'False', message: 'no network\nw-2: Ready\u001B[2J' },
          { type: 'DiskPressure', status: 'True', message: 'it is 100% full' },
          { type: 'PIDPressure', status: 'False' },
        ],
        nodeInfo: { kubeletVersion: 'v1.36.3\nready' },
      },
    };
    expect([...nodesOf([node], [record])!.values()]).toMatchObject([
      {
        name: 'w-1',
        annotations: { note: 'any\ntext' },
        ready: 'False',
        why: 'no network w-2: Ready [2J',
        version: undefined,
        cordoned: true,
        cordonedByUs: false,
        podCidr: undefined,
        troubles: ['DiskPressure: it is 100% full'],
        labels: ['disk=ssd'],
        taints: ['a.b/c=:NoSchedule'],
        ours: ['disk', 'a.b/c:NoSchedule'],
      },
    ]);
  });

  test('are unknown when the API does not respond, and none when it has none', () => {
    expect(nodesFrom(stateOf(''))).toBeUndefined();
    expect(nodesFrom(stateOf(JSON.stringify({ kind: 'List', items: [record] })))).toBeUndefined();
    expect(nodesOf([], [record])).toEqual(new Map());
    expect(nodesOf([named('$(id)')])).toEqual(new Map());
  });

  test('have their settings only with every label, every taint and the record', () => {
    const settings = { labels: ['disk=ssd'], taints: ['a.b/c=:NoSchedule'] };
    const lines = settingLines('w-1', settings);
    const has = (some: readonly string[]) => hasSettings(nodesFrom(stateOf(nodesProbe(some.join('\n'))))!.get('w-1'), settings);
    expect(has(lines)).toBe(true);
    expect(lines.map((line) => has(lines.filter((other) => other !== line)))).toEqual([false, false, false]);
  });

  test('keep only so much of what a kubelet writes', () => {
    const labels = Object.fromEntries(Array.from({ length: 5000 }, (_, i) => [`a${i}`, '']));
    const conditions = [
      { type: 'Ready', status: 'False', message: 'x'.repeat(100_000) },
      ...Array.from({ length: 100 }, (_, i) => ({ type: `T${i}`, status: 'True' })),
    ];
    const node = nodesOf([{ metadata: { name: 'w-1', labels }, status: { conditions } }])!.get('w-1')!;
    expect([node.labels.length, node.troubles.length, node.why.length]).toEqual([1000, 50, 2000]);
  });
});

describe('the probe', () => {
  const records = JSON.stringify(
    { kind: 'List', items: [record, { metadata: { name: 'slipway-cluster' }, data: { format: '7' } }] },
    null,
    4,
  );
  const page = (metadata: object): string => `echo '${JSON.stringify({ kind: 'NodeList', metadata, items: [named('w-1')] })}'`;

  /** Runs it with a kubectl that prints the records, and the first page with this command. */
  async function probed(firstPage: string): Promise<HostState> {
    const kubectl = `timeout() { case $* in *configmaps*) echo '${records}' ;; *) ${firstPage} ;; esac; }`;
    const script = NODES_PROBE.script.replace(/^\[ -f .*/, kubectl).replace(KUBECTL, 'kubectl');
    return stateOf((await execa('sh', { input: script })).stdout);
  }

  test('has the nodes and the records of a small cluster, which needs no further request', async () => {
    const state = await withAllNodes(await probed(page({})), scriptedApi({}));
    expect([nodesFrom(state)!.get('w-1')!.ours, clusterRecordsVersion(state)]).toEqual([['disk', 'a.b/c:NoSchedule'], 7]);
  });

  test('does not report an empty cluster when only the records can be read', async () => {
    expect(nodesFrom(await withAllNodes(await probed('false'), scriptedApi({})))).toBeUndefined();
  });

  test.each([
    ['there are further pages', page({ continue: 'next' })],
    ['inflated nodes do not fit', `printf '{"kind":"NodeList","items":["'; head -c 20000000 /dev/zero | tr '\\0' x`],
  ])('is completed by a list when %s', async (_, firstPage) => {
    const partial = await probed(firstPage);
    expect(partial.probes['nodes']!.length).toBeLessThan(5 << 20);
    expect(nodesFrom(partial)).toBeUndefined();
    const nodes = nodesFrom(await withAllNodes(partial, scriptedApi({ nodes: [named('w-1'), named('w-3')] })))!;
    expect([...nodes.values()].map(({ name, ours }) => `${name} ${ours.length}`)).toEqual(['w-1 2', 'w-3 1']);
  });
});
