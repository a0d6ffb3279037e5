// Starts test files in the same order in every run: suites on hosts by test/areas.mjs, all others by path.
import { basename } from 'node:path';
import TestSequencer from '@jest/test-sequencer';
import { startOrder } from './areas.mjs';

function rank(path) {
  const position = path.includes('/test/areas/') ? startOrder.indexOf(basename(path, '.test.ts')) : -1;
  return position === -1 ? startOrder.length : position;
}

export default class ListSequencer extends TestSequencer {
  sort(tests) {
    return tests.toSorted((a, b) => rank(a.path) - rank(b.path) || (a.path < b.path ? -1 : 1));
  }

  /** The second of two shards of the integration tests holds the SSH tests, which mostly wait for timeouts and do not inspect this machine's ports. */
  shard(tests, options) {
    if (options.shardCount !== 2 || !tests.every(({ path }) => path.includes('/test/integration/'))) return super.shard(tests, options);
    return tests.filter(({ path }) => path.includes('/test/integration/remote/') === (options.shardIndex === 2));
  }
}
