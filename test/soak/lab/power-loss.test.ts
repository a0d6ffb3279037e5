import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { sha256Of } from '../../../src/base/digest.ts';
import { sh } from '../../../src/base/quote.ts';
import { scriptOf } from '../../../src/base/scripts.ts';
import { STATE_COPIES } from '../../../src/components/backup.ts';
import { VAR } from '../../../src/engine/state.ts';
import { difference, FINGERPRINT } from '../../helpers/fingerprint.ts';
import { well } from '../../helpers/installed-lab.ts';
import { bootAfterLoss, testLab, type TestLab } from '../../helpers/lab.ts';

/** The worst that a kernel may do, for as long as the test needs: until the next boot it writes to the disk only what somebody flushes. */
const LAZY = `sync
mount -o remount,commit=3600 /
sysctl -qw vm.dirty_writeback_centisecs=0 vm.dirty_background_ratio=90 vm.dirty_ratio=95`;

/** A file of the administrator's where one of ours is going to be. */
const THEIRS = '/etc/modules-load.d/slipway.conf';

/** What the host knows of itself. */
const KEPT = `find ${VAR}/owned ${VAR}/wanted ${VAR}/before -type f -exec sha256sum {} + | sort -k 2`;

describe('a virtual machine that loses its power as soon as a run has ended', () => {
  let lab: TestLab;
  let found: string;
  beforeAll(async () => {
    lab = await testLab('power', { hosts: 2, flags: ['--vm', '1'] });
    await lab.on('w-1', `echo '# theirs' >${THEIRS}`);
    found = await lab.on('w-1', FINGERPRINT);
  });
  afterAll(() => lab.down());

  test('has its record, and what was replaced', async () => {
    await lab.on('w-1', LAZY);
    await lab.ok('apply', '--yes');
    const kept = await lab.on('w-1', KEPT);
    expect(kept).toContain(`/before/files${THEIRS}`);
    await bootAfterLoss(lab, 'w-1');
    expect(difference(kept, await lab.on('w-1', KEPT))).toEqual([]);
  });

  test('is a node that has nothing to do', async () => {
    await well(lab);
    expect((await lab.slipway('plan', '--detailed-exitcode')).exitCode).toBe(0);
  });

  // Only control planes get one, and an emulated processor is too slow for those.
  test('has the copy of a state directory', async () => {
    const script = scriptOf('verbs/copy-state', { KNOWN: '', RECIPIENTS: '', PLACE: STATE_COPIES, NAME: 'copy', SHA: sha256Of('sealed') });
    await lab.on('w-1', LAZY);
    await lab.on('w-1', sh`printf sealed | sh -c ${script}`);
    await bootAfterLoss(lab, 'w-1');
    expect(await lab.on('w-1', `cat ${STATE_COPIES}/copy.age`)).toBe('sealed');
  });

  test('stays given back', async () => {
    await lab.on('w-1', LAZY);
    await lab.ok('reset', '--confirm', lab.name);
    await bootAfterLoss(lab, 'w-1');
    expect(difference(found, await lab.on('w-1', FINGERPRINT))).toEqual([]);
  });
});
