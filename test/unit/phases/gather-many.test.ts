import { beforeAll, expect, test } from '@jest/globals';
import { apply } from '../../../playbooks/apply.ts';
import { parseCluster } from '../../../src/config/parse.ts';
import { makePlan } from '../../../src/engine/plan.ts';
import { gather, type GatherOptions } from '../../../src/phases/context/gather.ts';
import { providers } from '../../../src/providers/index.ts';
import { loadTemplates } from '../../../src/verbs/open/templates.ts';
import { NODES_PROBE } from '../../../src/view/nodes.ts';
import { nodesProbe } from '../../helpers/node-lines.ts';
import { scriptedHost } from '../../helpers/scripted-host.ts';
import { output } from '../facts/fixture.ts';

const recorded = output('bookworm');
const recordedAddress = /inet ([\d.]+)\/\d+ .* host0/.exec(recorded)![1]!;

/** Reads so many hosts, three of them control planes. Each says what a real one once did, under its own name and address, and then `probes`. */
async function read(size: number, { probes = '', ...whom }: Pick<GatherOptions, 'limit' | 'reach'> & { probes?: string } = {}) {
  const hosts = Array.from({ length: size }, (_, i) => ({
    name: `h-${i + 1}`,
    address: `10.86.${i >> 7}.${(i & 127) + 1}`,
    roles: [i < 3 ? 'control-plane' : 'worker'],
  }));
  const network = { podCidr: '10.128.0.0/14', nodeCidrs: ['10.86.0.0/16'] };
  const scripts: { host: string; script: string }[] = [];
  const gathered = await gather({
    providers,
    ...whom,
    cluster: parseCluster(JSON.stringify({ spec: { network, hosts } }), 'cluster.yaml').cluster,
    runner: async ({ name, address }) =>
      scriptedHost(name).on('=====state=====', (script) => {
        scripts.push({ host: name, script });
        const facts = recorded.replaceAll(recordedAddress, address).replace('hostname:cp-1', `hostname:${name}`);
        return `${facts}=====state=====\n@list\n${probes}@end\n=====stamp=====\n1 0\n`;
      }),
    store: { known: async () => [] } as unknown as GatherOptions['store'],
    state: { inventory: () => ({ authorities: {}, certificates: {}, secrets: {} }) } as unknown as GatherOptions['state'],
    render: loadTemplates(),
    now: 0,
    emit: () => {},
  });
  return { ...gathered, scripts };
}

async function planned(size: number) {
  const { context, states, scripts } = await read(size);
  return { scripts, plan: makePlan(apply, context, states) };
}

let few: Awaited<ReturnType<typeof planned>>;
let many: typeof few;
// Unit tests get the time that others leave.
beforeAll(async () => {
  [few, many] = [await planned(30), await planned(300)];
}, 300_000);

test('each of 300 hosts is read by one script, the same as among 30', () => {
  expect(many.scripts).toHaveLength(300);
  expect(many.scripts.at(-1)!.script).toBe(few.scripts.at(-1)!.script);
});

test('ten times the hosts are no more than ten times the plan: nothing is said or waited for pair by pair', () => {
  const needs = ({ plan }: typeof few): number => plan.steps.flatMap((step) => step.needs).length;
  const bytes = ({ plan }: typeof few): number => JSON.stringify(plan).length;
  for (const size of [needs, bytes]) expect(size(many) / size(few)).toBeLessThanOrEqual(10);
});

test('for one more worker, it and one control plane are read', async () => {
  const probes = `@probe ${NODES_PROBE.name}\n ${nodesProbe('ready h-1 True\nversion h-1 v1.36.3').replace('\n', '\n ')}\n`;
  const { scripts } = await read(300, { limit: ['h-300'], reach: { beside: 'observer' }, probes });
  expect(scripts.map(({ host }) => host).sort()).toEqual(['h-1', 'h-300']);
});
