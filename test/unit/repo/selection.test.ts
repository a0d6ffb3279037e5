import { readdirSync } from 'node:fs';
import { basename, join } from 'node:path';
import { describe, expect, test } from '@jest/globals';
import { packageRoot } from '../../../src/base/package-root.ts';

const { needsOf, readArguments } = await import(join(packageRoot(), 'test/selection.mjs'));
const { areas, startOrder } = await import(join(packageRoot(), 'test/areas.mjs'));

describe('the selection of tests', () => {
  test('is the gate by default, which needs nothing beyond a default cluster', () => {
    const gate = readArguments([]);
    expect(gate).toEqual({ levels: ['check', 'unit', 'integration', 'core'], areas: [], jestArguments: [] });
    expect(needsOf(gate)).toEqual([]);
  });

  test('is the gate and every area for "full"', () => {
    expect(readArguments(['full'])).toMatchObject({ levels: ['check', 'unit', 'integration', 'core', 'area'], areas: Object.keys(areas) });
  });

  test('passes what follows the levels and areas to Jest', () => {
    expect(readArguments(['unit', 'test/unit/pki'])).toEqual({ levels: ['unit'], areas: [], jestArguments: ['test/unit/pki'] });
    expect(readArguments(['area', 'ha', 'upgrade', '-t', 'lab'])).toEqual({
      levels: ['area'],
      areas: ['ha', 'upgrade'],
      jestArguments: ['-t', 'lab'],
    });
  });

  test('needs what its areas need', () => {
    expect(needsOf(readArguments(['area', 'ha', 'upgrade']))).toEqual(['previous-minor']);
  });

  test.each([[['area']], [['area', 'netwrok']], [['soak', 'netwrok']]])('lists the areas for %j', (words) => {
    expect(() => readArguments(words)).toThrow(/addons, backup, ha/);
  });
});

test.each(['areas', 'soak'])('every folder of test/%s is an area', (folder) => {
  expect(readdirSync(join(packageRoot(), 'test', folder)).sort()).toEqual(Object.keys(areas));
});

test('the start order names only suites that exist', () => {
  const files = readdirSync(join(packageRoot(), 'test/areas'), { recursive: true, encoding: 'utf8' });
  expect(files.map((file) => basename(file, '.test.ts'))).toEqual(expect.arrayContaining(startOrder));
});
