// Tests on hosts run in the order of the list, all others in that of their paths: the same in every run.
import { basename } from 'node:path';
import TestSequencer from '@jest/test-sequencer';
import { labRounds } from './suites.mjs';

const nameOf = (path) => basename(path, '.test.ts');

export default class ListSequencer extends TestSequencer {
  #rounds;

  constructor(options) {
    super(options);
    this.#rounds = labRounds(options.globalConfig.maxWorkers);
  }

  sort(tests) {
    const order = this.#rounds.flat();
    const key = ({ path }) => {
      const place = path.includes('/test/lab/') ? order.indexOf(nameOf(path)) : -1;
      return `${String(place === -1 ? order.length : place).padStart(3, '0')} ${path}`;
    };
    return [...tests].sort((a, b) => (key(a) < key(b) ? -1 : 1));
  }

  /**
   * Two shards of the tests on hosts are their rounds; a suite that the list lacks is in the second. Of two shards of the integration tests the second has those
   * of SSH, which wait for time limits and know nothing of this machine's ports.
   */
  shard(tests, options) {
    const isSecond = {
      lab: (path) => !this.#rounds[0].includes(nameOf(path)),
      integration: (path) => path.includes('/test/integration/remote/'),
    };
    const level = Object.keys(isSecond).find((name) => tests.every(({ path }) => path.includes(`/test/${name}/`)));
    if (options.shardCount !== 2 || level === undefined) return super.shard(tests, options);
    return tests.filter(({ path }) => isSecond[level](path) === (options.shardIndex === 2));
  }
}
