import { expect, test } from '@jest/globals';
import { andMore, count } from '../../../src/base/words.ts';

test('one thing has no plural', () => {
  expect([count(0, 'day'), count(1, 'day'), count(2, 'process', 'processes')]).toEqual(['0 days', '1 day', '2 processes']);
});

test('what is not shown is counted', () => {
  expect([andMore(['a', 'b'], 2), andMore(['a', 'b', 'c'], 2)]).toEqual(['a, b', 'a, b and 1 more']);
});
