import { expect, test } from '@jest/globals';
import { onceForEqual } from '../../../src/base/once.ts';

/** For each value, which computation answered it. */
function computations(...values: unknown[]): number[] {
  let count = 0;
  return values.map(onceForEqual(() => ++count));
}

test('equal data is computed once, also between others', () => {
  const data = (name: string): unknown => ({ name, ports: [{ port: 1 }], none: undefined });
  expect(computations(data('a'), data('b'), data('a'), data('b'))).toEqual([1, 2, 1, 2]);
});

test('what comes again and again outlasts what comes once', () => {
  expect(computations('all', 1, 2, 3, 'all', 4, 5, 6, 'all', 1)).toEqual([1, 2, 3, 4, 1, 5, 6, 7, 1, 8]);
});

test.each([
  ['a value deep inside', { a: [{ b: 1 }] }, { a: [{ b: '1' }] }],
  ['the order of keys', { a: 1, b: 2 }, { b: 2, a: 1 }],
  ['a key without a value', {}, { a: undefined }],
  ['a longer list', [1], [1, 2]],
  ['list or object', [], {}],
  ['null or object', null, {}],
  ['what an object of a class holds', new Set([1]), new Set([2])],
])('data that differs in %s is other data', (_, one, other) => {
  expect(computations(one, other)).toEqual([1, 2]);
  expect(computations(other, one)).toEqual([1, 2]);
});
