import { mkdtemp, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Writable } from 'node:stream';
import { afterAll, beforeAll, beforeEach, expect, test } from '@jest/globals';
import { main } from '../../../src/cli/main.ts';
import { loopbackCluster } from '../../helpers/loopback-cluster.ts';
import { startSshd, type Sshd } from '../../helpers/sshd.ts';
import { fakeIo, type FakeIo } from '../../unit/init/io.ts';

let sshd: Sshd;
let directory: string;
let io: FakeIo;
beforeAll(async () => void (sshd = await startSshd([], ['ed25519'])));
afterAll(() => sshd.stop());
beforeEach(async () => {
  directory = await mkdtemp(join(sshd.directory, 'cluster-'));
  await writeFile(
    join(directory, 'cluster.yaml'),
    loopbackCluster(sshd, [{ name: 'up', role: 'control-plane', ssh: `port: ${sshd.port}` }]),
  );
  io = fakeIo({ interactive: false, env: { XDG_STATE_HOME: directory, XDG_CACHE_HOME: directory, PATH: process.env['PATH']! } });
});

const slipway = (...words: string[]): Promise<number> => main([...words, '-f', join(directory, 'cluster.yaml')], io);

test('an interrupt between two stages is no mistake of the program', async () => {
  io.stdout = new Writable({
    write(line: Buffer, _encoding, done) {
      if (line.includes('host.gathered')) io.interrupt();
      done();
    },
  });
  expect([await slipway('plan', '--events', '-'), io.err()]).toEqual([130, expect.stringContaining('[ABORTED]')]);
});
