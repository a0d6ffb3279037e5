// Tests on hosts run in the order of the list, all others in that of their paths: the same in every run and on every machine.
import { basename } from 'node:path';
import TestSequencer from '@jest/test-sequencer';
import { labSuites, lanes } from './suites.mjs';

const nameOf = ({ path }) => basename(path, '.test.ts');

const key = (test) => {
  const place = test.path.includes('/test/lab/') ? labSuites.indexOf(nameOf(test)) : -1;
  return `${String(place === -1 ? labSuites.length : place).padStart(3, '0')} ${test.path}`;
};

export default class ListSequencer extends TestSequencer {
  /** Jest's shards are the lanes of the list. */
  shard(tests, { shardIndex }) {
    return tests.filter((test) => lanes[shardIndex - 1].includes(nameOf(test)));
  }

  sort(tests) {
    return [...tests].sort((a, b) => (key(a) < key(b) ? -1 : 1));
  }
}
