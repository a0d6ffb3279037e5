import { spawnSync } from 'node:child_process';
import { expect, test } from '@jest/globals';
import { inBursts } from '../../../src/phases/steps/in-bursts.ts';

test('a command gets ten at a time, and one call that fails keeps no other from being made', () => {
  const script = `set -e; set -- $(seq 23); call() { cat; echo "$1 $#"; [ "$1" != 11 ]; }\n${inBursts('call $s_some')}`;
  expect(spawnSync('sh', ['-c', script], { encoding: 'utf8' })).toMatchObject({ stdout: '1 10\n11 10\n21 3\n', status: 1 });
});
