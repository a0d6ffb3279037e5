import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from '@jest/globals';
import { addHost, removeHosts, setField } from '../../../src/config/edit.ts';
import { parseCluster } from '../../../src/config/parse.ts';

const FLOW = `# top
spec:
  hosts:   # ours
    # the first
    - { address: 10.0.0.1,   roles: [control-plane] }  # keep
    - { name: b, address: 10.0.0.2 }   # two

  # networks
  network: {podCidr:   10.1.0.0/16}
`;
const BLOCK = `spec:
  hosts:
  - address: 10.0.0.1
    roles: [control-plane]

  # second
  - name: b
    address: 10.0.0.2 # two
    labels:
      a: b
  network:
    podCidr: 10.1.0.0/16
`;
const BRACKETS = `spec:
  hosts: [{address: 10.0.0.1,   roles: [control-plane]}, {name: b, address: 10.0.0.2} # two
  ]
  network:    {podCidr: 10.1.0.0/16}
`;
const host = { name: 'w-3', address: '10.0.0.3', labels: { a: 'true' }, privateAddress: undefined };

describe('adding a host', () => {
  test('puts one line behind the last host and leaves every other byte alone', () => {
    expect(addHost(FLOW, host)).toBe(FLOW.replace('# two\n', '# two\n    - { name: w-3, address: 10.0.0.3, labels: { a: "true" } }\n'));
  });
  test('writes it in the manner of the others', () => {
    expect(addHost(BLOCK, host)).toBe(
      BLOCK.replace('  network:', '  - name: w-3\n    address: 10.0.0.3\n    labels:\n      a: "true"\n  network:'),
    );
  });
  test('works in a list in brackets', () => {
    expect(addHost(BRACKETS, host)).toBe(
      BRACKETS.replace('10.0.0.2}', '10.0.0.2}, { name: w-3, address: 10.0.0.3, labels: { a: "true" } }'),
    );
  });
  test('works at the end of a file without a last line end', () => {
    const text = 'spec:\n  hosts:\n    - { address: 10.0.0.1, roles: [control-plane] }';
    expect(addHost(text, { address: '10.0.0.2' })).toBe(`${text}\n    - { address: 10.0.0.2 }\n`);
  });
  test('keeps the line ends of Windows', () => {
    const text = FLOW.replaceAll('\n', '\r\n');
    expect(addHost(text, { address: '10.0.0.3' })).toBe(text.replace('# two\r\n', '# two\r\n    - { address: 10.0.0.3 }\r\n'));
  });
  test('gives a file whose cluster has the host', () => {
    const { cluster } = parseCluster(
      addHost(readFileSync(join(import.meta.dirname, '../../fixtures/config/full.yaml'), 'utf8'), { address: '10.0.0.99' }),
      'c',
    );
    expect(cluster.hosts.map((one) => one.name)).toEqual(['cp-1', 'cp-2', 'cp-3', 'w-1', '10.0.0.99']);
  });
});

describe('removing a host', () => {
  test('takes out its line and leaves every other byte alone', () => {
    expect(removeHosts(FLOW, ['b'])).toBe(FLOW.replace('    - { name: b, address: 10.0.0.2 }   # two\n', ''));
    expect(removeHosts(FLOW, ['10.0.0.1'])).toBe(FLOW.replace('    - { address: 10.0.0.1,   roles: [control-plane] }  # keep\n', ''));
  });
  test('takes out all of its lines, but no comment above it', () => {
    expect(removeHosts(BLOCK, ['b'])).toBe(BLOCK.replace(/ {2}- name: b[\s\S]*a: b\n/, ''));
  });
  test('works in a list in brackets, first and last', () => {
    expect(removeHosts(BRACKETS, ['b'])).toBe(BRACKETS.replace(', {name: b, address: 10.0.0.2}', ''));
    expect(removeHosts(BRACKETS, ['10.0.0.1'])).toBe(BRACKETS.replace('{address: 10.0.0.1,   roles: [control-plane]}, ', ''));
  });
  test('finds a named host by its address too', () => {
    expect(removeHosts(FLOW, ['10.0.0.2'])).toBe(removeHosts(FLOW, ['b']));
  });
  test('undoes adding', () => {
    for (const text of [FLOW, BLOCK, BRACKETS]) expect(removeHosts(addHost(text, host), ['w-3'])).toBe(text);
  });
  test('that is not there is HOST_UNKNOWN with a suggestion', () => {
    expect(() => removeHosts(FLOW.replace('name: b', 'name: worker-1'), ['worker1'])).toThrow(
      expect.objectContaining({ code: 'HOST_UNKNOWN', hint: 'Did you mean worker-1?' }),
    );
    expect(() => removeHosts(FLOW, ['zzz'])).toThrow(
      expect.objectContaining({ code: 'HOST_UNKNOWN', hint: 'Hosts in the file: 10.0.0.1, b.' }),
    );
  });
  test('so that none is left is LAST_HOST', () => {
    expect(() => removeHosts(FLOW, ['b', '10.0.0.1'])).toThrow(expect.objectContaining({ code: 'LAST_HOST' }));
  });
  test('whose anchor others use is refused, not guessed', () => {
    const text = 'spec:\n  hosts:\n    - &a { address: 10.0.0.1, roles: [control-plane] }\n    - { <<: *a, address: 10.0.0.2 }\n';
    expect(() => removeHosts(text, ['10.0.0.1'])).toThrow(expect.objectContaining({ code: 'CLUSTER_FILE_NOT_EDITABLE' }));
  });
});

describe('removing several hosts', () => {
  const all = [...'abcd'];
  const manners: Record<string, (names: string[]) => string> = {
    lines: (names) => `spec:\n  hosts:\n${names.map((name) => `  - {name:   ${name}} # ${name}\n`).join('')}# end\n`,
    blocks: (names) => `spec:\n  hosts:\n${names.map((name) => `  - name:   ${name}\n    roles: [worker]\n`).join('')}`,
    brackets: (names) => `spec:\n  hosts: [${names.map((name) => `{name:   ${name}}`).join(', ')}]\n`,
  };
  test.each(Object.entries(manners))('from %s leaves every other byte alone, whichever they are', (_, file) => {
    for (const names of ['ab', 'ca', 'ad', 'bc', 'db', 'cd', 'abc', 'dba', 'acd', 'cbd', 'bb'])
      expect(removeHosts(file(all), [...names])).toBe(file(all.filter((name) => !names.includes(name))));
  });
  test('takes an anchor along with all who refer to it', () => {
    const rest = 'spec:\n  hosts:\n    - { name: a }\n';
    expect(removeHosts(`${rest}    - &rack { name: b }\n    - { <<: *rack, name: c }\n`, ['b', 'c'])).toBe(rest);
  });
});

describe('setting a field', () => {
  test('changes the value alone', () => {
    const text = 'spec:\n  kubernetes: { version: 1.36.3 } # now\n  hosts: []\n';
    expect(setField(text, ['spec', 'kubernetes', 'version'], '1.37.0')).toBe(text.replace('1.36.3', '1.37.0'));
  });
  test('adds the sections that are missing', () => {
    expect(setField(FLOW, ['spec', 'kubernetes', 'version'], '1.37.0')).toBe(
      FLOW.replace('  hosts:', '  kubernetes: { version: 1.37.0 }\n  hosts:'),
    );
    expect(setField(BLOCK, ['spec', 'network', 'flannel', 'mtu'], 1400)).toBe(
      BLOCK.replace('    podCidr', '    flannel: { mtu: 1400 }\n    podCidr'),
    );
    expect(setField(FLOW, ['spec', 'network', 'forwarding'], 'accept')).toBe(FLOW.replace('{podCidr', '{forwarding: accept, podCidr'));
  });
});

test.each(['', 'a: [', 'spec: { hosts: 1 }', 'spec: *x', '- a'])('a file that says %j is not edited', (text) => {
  expect(() => addHost(text, host)).toThrow(expect.objectContaining({ code: 'CLUSTER_FILE_NOT_EDITABLE', category: 'usage' }));
});

test('a file in which hundreds of hosts refer to one anchor is read and changed', () => {
  const workers = Array.from({ length: 250 }, (_, i) => `    - { <<: *worker, address: 10.0.1.${i + 1} }\n`).join('');
  const text = `x-worker: &worker { labels: { a: b } }\nspec:\n  hosts:\n    - { address: 10.0.0.1, roles: [control-plane] }\n${workers}`;
  expect(parseCluster(addHost(text, { address: '10.0.0.2' }), 'c').cluster.hosts).toHaveLength(252);
});

test('a field behind an alias is not set, and no flag is spelt anew for a host that goes', () => {
  const refusal = expect.objectContaining({ code: 'CLUSTER_FILE_NOT_EDITABLE' });
  const aliased = 'x-k: &k { version: 1.36.3 }\nspec:\n  kubernetes: *k\n  hosts: []\n';
  expect(() => setField(aliased, ['spec', 'kubernetes', 'version'], '1.37.0')).toThrow(refusal);
  const withFlag = (value: string): string =>
    `spec:\n  hosts:\n    - name: a\n    - # old\n      name: b\n  components: { etcd: { args: { name: ${value} } } }\n`;
  expect(() => removeHosts(withFlag('0123'), ['b'])).toThrow(refusal);
  expect(removeHosts(withFlag('123'), ['b'])).not.toContain('name: b');
});
