import { homedir } from 'node:os';
import { join } from 'node:path';
import { afterEach, expect, jest, test } from '@jest/globals';
import { imageRoot } from '../../../src/lab/paths.ts';

afterEach(() => void jest.restoreAllMocks());

test.each([
  ['/cache', '/cache'],
  ['cache', join(homedir(), '.cache')],
  ['', join(homedir(), '.cache')],
])('images lie in the same place from wherever a lab is made, with XDG_CACHE_HOME=%s', (XDG_CACHE_HOME, cache) => {
  jest.replaceProperty(process, 'env', { XDG_CACHE_HOME });
  expect(imageRoot()).toBe(join(cache, 'slipway/lab/images'));
});
