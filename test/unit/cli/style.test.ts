import { expect, test } from '@jest/globals';
import { seconds } from '../../../src/cli/style.ts';

test.each([
  [59_900, '59.9 s'],
  [59_990, '1 min 0 s'],
  [119_400, '1 min 59 s'],
  [119_600, '2 min 0 s'],
])('%i ms are %s', (ms, text) => expect(seconds(ms)).toBe(text));
