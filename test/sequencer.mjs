// Tests on hosts run in the order of the list, all others in that of their paths: the same in every run.
import { basename } from 'node:path';
import TestSequencer from '@jest/test-sequencer';
import { labOrder } from './suites.mjs';

export default class ListSequencer extends TestSequencer {
  #order;

  constructor(options) {
    super(options);
    this.#order = labOrder(options.globalConfig.maxWorkers);
  }

  sort(tests) {
    const key = ({ path }) => {
      const place = path.includes('/test/lab/') ? this.#order.indexOf(basename(path, '.test.ts')) : -1;
      return `${String(place === -1 ? this.#order.length : place).padStart(3, '0')} ${path}`;
    };
    return [...tests].sort((a, b) => (key(a) < key(b) ? -1 : 1));
  }

  /** The second of two has the tests of SSH, which wait for time limits and know nothing of this machine's ports; the first has all others. */
  shard(tests, { shardIndex }) {
    return tests.filter(({ path }) => path.includes('/test/integration/remote/') === (shardIndex === 2));
  }
}
