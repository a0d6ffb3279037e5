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

  /** Of two shards of the integration tests the second has those of SSH, which wait for time limits and know nothing of this machine's ports. */
  shard(tests, options) {
    if (options.shardCount !== 2 || !tests.every(({ path }) => path.includes('/test/integration/'))) return super.shard(tests, options);
    return tests.filter(({ path }) => path.includes('/test/integration/remote/') === (options.shardIndex === 2));
  }
}
