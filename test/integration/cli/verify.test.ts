import { expect, test } from '@jest/globals';
import { main } from '../../../src/cli/main.ts';
import { fakeIo } from '../../unit/init/io.ts';

test.each([
  [['--wait', 'soon'], '--wait expects a whole number above zero, not soon'],
  [['--wait', '0'], '--wait expects a whole number above zero, not 0'],
  [['--wait', '5', '--network'], '--network checks only the network between the hosts'],
])('verify %j is refused before a cluster file is looked for', async (words, why) => {
  const io = fakeIo({ interactive: false });
  expect([await main(['verify', ...words], io), io.err()]).toEqual([3, expect.stringContaining(why)]);
});
