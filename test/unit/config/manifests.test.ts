import { describe, expect, test } from '@jest/globals';
import { sha256Of } from '../../../src/base/digest.ts';
import { SlipwayErrors, type SlipwayError } from '../../../src/base/errors.ts';
import { stringifyExactly } from '../../../src/base/json.ts';
import { contentOf, identityOf, parseManifests } from '../../../src/config/manifests.ts';

const parse = (...texts: string[]) => parseManifests(texts.map((text, i) => ({ path: `${'abc'[i]}.yaml`, text })));

function problems(...texts: string[]): string[] {
  try {
    parse(...texts);
  } catch (error) {
    const errors = error instanceof SlipwayErrors ? error.errors : [error as SlipwayError];
    return errors.map(({ code, category, where, message, hint }) => {
      expect([code, category]).toEqual(['MANIFEST_INVALID', 'usage']);
      return `${where.file}:${where.line}:${where.column} ${message}${hint === undefined ? '' : ` | ${hint}`}`;
    });
  }
  return [];
}

const configMap = (name: string, more = ''): string => `apiVersion: v1\nkind: ConfigMap\nmetadata: { name: ${name}${more} }\n`;

describe('manifests', () => {
  test('are read to the names of their objects, in the order of files and documents', () => {
    const list = JSON.stringify({
      apiVersion: 'v1',
      kind: 'List',
      items: [{ apiVersion: 'apps/v1', kind: 'Deployment', metadata: { name: 'web', namespace: 'shop' } }],
    });
    const { entries } = parse(`# nothing but words\n---\n${configMap('one')}---\n${configMap('two', ', namespace: shop')}`, list);
    expect(entries.map(({ object }) => object)).toEqual([
      { apiVersion: 'v1', kind: 'ConfigMap', name: 'one' },
      { apiVersion: 'v1', kind: 'ConfigMap', namespace: 'shop', name: 'two' },
      { apiVersion: 'apps/v1', kind: 'Deployment', namespace: 'shop', name: 'web' },
    ]);
    expect(parse('', '# empty\n---\n').entries).toEqual([]);
  });

  test('have the digest that earlier releases stored for the same files', () => {
    const text = 'apiVersion: v1\nkind: Namespace\nmetadata: { name: shop, labels: {} }';
    const marked =
      '{"apiVersion":"v1","kind":"Namespace","metadata":{"name":"shop","labels":{},"annotations":{"slipway.dev/made-from":"spec.addons.manifests"}}}';
    expect(parse(`${text}\n\n`).digest).toBe(sha256Of(`---\n${text}\n---\n${marked}\n`));
  });

  test.each([
    [
      'data:\n  a: [1, 2\n',
      [
        'a.yaml:3:1 cannot be read as YAML: Flow sequence in block collection must be sufficiently indented and end with a ] | Close it. If it is closed on a later line, indent the following lines deeper than the key.',
      ],
    ],
    [
      `${configMap('a')}---\nkind: ConfigMap\nmetadata: { name: b }\n`,
      ['a.yaml:5:1 the object has no apiVersion | Write it as text, such as apps/v1.'],
    ],
    ['apiVersion: v1\nmetadata: { name: b }\n', ['a.yaml:1:1 the object has no kind | Write it as text, such as Deployment.']],
    ['just words\n', ['a.yaml:1:1 a single value is not a Kubernetes object']],
    ['\n\n- a\n', ['a.yaml:3:1 a list is not a Kubernetes object']],
    [
      'apiVersion: v1\nkind: Pod\nmetadata: {}\n',
      ['a.yaml:1:1 the Pod has no metadata.name | Give it a name: an object without one cannot be found again.'],
    ],
    [
      'apiVersion: v1\nkind: Pod\nmetadata: { generateName: a- }\n',
      ['a.yaml:1:1 the Pod has no metadata.name | generateName creates a new object each time: give it a fixed name.'],
    ],
    [
      'apiVersion: v1\nkind: Pod\nmetadata: { name: on }\n',
      ['a.yaml:1:1 the Pod has no metadata.name | Put it in quotes: YAML reads true, which is not a string.'],
    ],
  ])('with a mistake are refused with its position: %j', (text, expected) => {
    expect(problems(text)).toEqual(expected);
  });

  test.each(['*hunter22', '|hunter22', '| hunter22', '!a!hunter22', '!hunter22!', '"a\\Uhunter22"'])(
    'are refused without the value that cannot be read: %s',
    (value) => {
      const found = problems(`${configMap('a')}data:\n  db: ${value}\n`);
      expect(found).toEqual([expect.stringContaining('cannot be read as YAML')]);
      expect(found[0]).not.toContain('hunter');
    },
  );

  const secret = 'apiVersion: v1\nkind: Secret\nmetadata: { name: a }\n';

  test.each([
    [`${secret}stringData: { pin: 123456 }`, 'a.yaml:4:20 stringData.pin of the Secret is not a string | Put it in quotes.'],
    [`${secret}data:\n  a: YQ==\n  b: yes`, 'a.yaml:6:6 data.b of the Secret is not a string | Put it in quotes.'],
    [`${secret}stringData: { <<: { a: { b: c } } }`, 'a.yaml:1:1 stringData.a of the Secret is not a string | Put it in quotes.'],
    [`${secret}stringData: hunter22`, 'a.yaml:4:13 stringData of the Secret is not a mapping | Write it as NAME: VALUE.'],
    [
      'kind: List\nitems:\n- { apiVersion: v1, kind: Secret, metadata: { name: a },\n  data: { a: 1 } }',
      'a.yaml:4:14 data.a of the Secret is not a string | Put it in quotes.',
    ],
  ])('are refused where the API server would quote a value of a Secret: %j', (text, expected) => {
    expect(problems(text)).toEqual([expected]);
  });

  test.each(['"123456"', '2026-01-01', '12:30', 'e12', `0x${'ab'.repeat(20)}`, '!!binary YQ==', ''])(
    'may have %j in a Secret, as kubectl takes it',
    (value) => {
      expect(problems(`${secret}stringData:\n  a: ${value}\n`)).toEqual([]);
    },
  );

  test('have stringData as data, because only there a key is deleted when it leaves the file', () => {
    const { entries } = parse(
      `${secret}data: { a: YQ==, b: YQ== }\nstringData: { b: 2026-01-01, c: &c 12:30, d: *c, e: !!binary YQ==, f: }`,
    );
    const base64 = (plain: string): string => Buffer.from(plain).toString('base64');
    expect(contentOf(entries[0]!)).toEqual({
      ...{ apiVersion: 'v1', kind: 'Secret', metadata: { name: 'a' } },
      data: { a: 'YQ==', b: base64('2026-01-01'), c: base64('12:30'), d: base64('12:30'), e: 'YQ==', f: '' },
    });
  });

  test('keep every digit of a 64-bit integer', () => {
    const { entries } = parse(
      'apiVersion: example.com/v1\nkind: Shop\nmetadata: { name: a }\nspec: { id: 9007199254740993, text: "9007199254740993" }',
    );
    expect(stringifyExactly(contentOf(entries[0]!))).toContain('"spec":{"id":9007199254740993,"text":"9007199254740993"}');
  });

  test('may have a key twice, of which the last counts', () => {
    expect(parse(configMap('first', ', name: last')).entries).toMatchObject([{ object: { name: 'last' } }]);
    expect(problems(`${secret}stringData: { a: 1, a: 12:30 }`)).toEqual([]);
    expect(problems(`${secret}stringData: { a: b }\nstringData: { a: 12:30, a: 1 }`)).toEqual([
      'a.yaml:5:28 stringData.a of the Secret is not a string | Put it in quotes.',
    ]);
  });

  test('are refused where two objects run into one', () => {
    const refusal =
      'a.yaml:1:1 the object has more than one kind | Put a line of --- between two objects, or a dash before each item of a list.';
    const both = configMap('a') + configMap('b');
    expect(problems(both)).toEqual([refusal]);
    expect(problems(`apiVersion: v1\nkind: List\nitems:\n- ${both.replaceAll('\n', '\n  ')}`)).toEqual([refusal]);
  });

  test.each([`'one\ntwo'`, '"one\ntwo"', '[one,\ntwo]'])('are refused with a hint where a value goes on too far left: %j', (value) => {
    expect(problems(`${configMap('a')}data:\n  a: ${value}\n`)).toEqual([expect.stringContaining('deeper than the key')]);
  });

  test('have no list without items, which kubectl refuses', () => {
    expect(problems('apiVersion: v1\nkind: ConfigMapList\nitems:\n')).toEqual([
      'a.yaml:1:1 the ConfigMapList has no list of items | Write items: [] for an empty one.',
    ]);
  });

  test('are refused with all their mistakes at once', () => {
    expect(problems(configMap('a'), `kind: A\n---\nkind: B\n---\n${configMap('a', ', namespace: default')}`)).toEqual([
      'b.yaml:1:1 the object has no apiVersion | Write it as text, such as apps/v1.',
      'b.yaml:3:1 the object has no apiVersion | Write it as text, such as apps/v1.',
      'b.yaml:5:1 ConfigMap default/a is already defined in a.yaml:1 | Keep one of the two.',
    ]);
  });
});

test('an object is the same in every version of its API, and in `default` with and without the word', () => {
  const base = { apiVersion: 'apps/v1', kind: 'Deployment', name: 'a' };
  expect(identityOf(base)).toBe(identityOf({ ...base, apiVersion: 'apps/v1beta1', namespace: 'default' }));
  expect(identityOf(base)).not.toBe(identityOf({ ...base, apiVersion: 'v1' }));
  expect(identityOf(base)).not.toBe(identityOf({ ...base, namespace: 'b' }));
});

describe('limits of manifests', () => {
  const withData = (value: string): string => `${configMap('a')}data: ${value}\n`;
  const nested = (depth: number): string => `${'['.repeat(depth)}${']'.repeat(depth)}`;

  test.each<[string, () => string, string, number]>([
    ['nested brackets', () => withData(nested(10_000)), 'nesting limit of 200 levels', 4],
    ['nested block lists', () => withData(`\n${'- '.repeat(10_000)}a`), 'nesting limit of 200 levels', 5],
    ['an alias inside its own anchor', () => withData('&a [*a]'), 'nesting limit of 200 levels', 1],
    ['a large document', () => `${configMap('b')}---\n${withData('x'.repeat(9 << 20))}`, 'size limit of 8 MiB', 4],
    [
      'aliases that expand to a large document',
      () => withData(`[&a ${'x'.repeat(1 << 16)}${', *a'.repeat(200)}]`),
      'size limit of 8 MiB',
      1,
    ],
    ['many anchors', () => withData(`[${'&a b, '.repeat(10_001)}]`), 'limit of 10,000 anchors and aliases', 4],
    ['many documents', () => '---\na: b\n'.repeat(100_001), 'limit of 100,000 documents or objects', 200_001],
  ])('refuse %s within two seconds, and name the limit', (_, make, words, line) => {
    const text = make();
    const start = process.cpuUsage();
    expect(() => parse(text)).toThrow(
      expect.objectContaining({
        code: 'MANIFEST_TOO_LARGE',
        message: expect.stringContaining(words),
        where: expect.objectContaining({ file: 'a.yaml', line }),
      }),
    );
    expect(process.cpuUsage(start).user).toBeLessThan(2e6);
  });

  test('allow nesting up to the limit', () => {
    expect(parse(withData(nested(199))).entries).toHaveLength(1);
    expect(() => parse(withData(nested(200)))).toThrow('nesting limit');
  });

  test('end the list of problems after a hundred', () => {
    expect(problems('---\nkind: A\n'.repeat(5000))).toHaveLength(100);
    expect(problems(']'.repeat(100_000))).toEqual([expect.stringContaining('cannot be read as YAML')]);
  });
});
