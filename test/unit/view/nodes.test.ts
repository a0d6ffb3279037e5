import { describe, expect, test } from '@jest/globals';
import { execa } from 'execa';
import { KUBECTL } from '../../../src/components/topology.ts';
import { hasSettings, linesOf, parseNodes, PRINT_NODES } from '../../../src/view/nodes.ts';

/** As kubectl prints it of a node whose kubelet writes lines about w-2 wherever it may write. */
const HOSTILE = `label w-1 disk=ssd
label w-1 node-role.kubernetes.io/worker=
taint w-1 a.b/c=d:NoSchedule
ready w-1 False network+not+ready%3A+x%3Dy+%26+z%2B1%0Aversion+w-2+v9.9.9%1B%5B2J
trouble w-1 DiskPressure it+is+100%25+full
backend w-1 vxlan%0Aready+w-2+True
cordoned w-1 yes
version w-1 v1.36.3%0Aready+w-2+True
ours w-1 "disk a.b/c:NoSchedule"
ours w-3 "disk"`;

describe('nodes', () => {
  test('are what the API has of each, whatever a node says of itself', () => {
    expect([...parseNodes(HOSTILE)!.values()]).toEqual([
      {
        name: 'w-1',
        ready: 'False',
        why: 'network not ready: x=y & z+1 version w-2 v9.9.9 [2J',
        version: undefined,
        cordoned: true,
        cordonedByUs: false,
        unleased: false,
        podCidr: undefined,
        troubles: ['DiskPressure: it is 100% full'],
        backend: undefined,
        labels: ['disk=ssd', 'node-role.kubernetes.io/worker='],
        taints: ['a.b/c=d:NoSchedule'],
        ours: ['disk', 'a.b/c:NoSchedule'],
      },
    ]);
  });

  test('are not told by an API server that does not answer, and none by one that has none', () => {
    expect(parseNodes('')).toBeUndefined();
    expect(parseNodes('The connection to the server 127.0.0.1:6444 was refused')).toBeUndefined();
    expect(parseNodes('ours w-1 "disk"')).toEqual(new Map());
    expect(parseNodes('version $(id) v1.36.3')).toEqual(new Map());
  });

  test('have what the file wants when they print the lines of it', () => {
    const settings = { labels: ['disk=ssd'], taints: ['a.b/c=:NoSchedule'] };
    const lines = linesOf('w-1', settings);
    const node = (text: readonly string[]) => parseNodes(text.join('\n'))!.get('w-1');
    expect(hasSettings(node(lines), settings)).toBe(true);
    for (const line of lines)
      expect(hasSettings(node([...lines.filter((other) => other !== line), 'cordoned w-1 yes']), settings)).toBe(false);
  });
});

test('a control plane prints only so much of what a node has written, and all of the others', async () => {
  const kubectl = `kubectl() { seq -f 'label w-1 a%.0f=' 100000; seq -f 'trouble w-1 T%.0f yes' 100; printf 'ready w-1 False %099999d\\nready w-2 True\\n' 0; }`;
  const { stdout } = await execa('sh', { input: `${kubectl}\n${PRINT_NODES.replace(KUBECTL, 'kubectl')}` });
  const found = parseNodes(stdout)!;
  const { labels, troubles, why } = found.get('w-1')!;
  expect([labels.length, troubles.length, why.length < 2000, found.get('w-2')!.ready]).toEqual([1000, 50, true, 'True']);
});
