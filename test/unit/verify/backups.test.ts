import { describe, expect, test } from '@jest/globals';
import { hasOffHostDestination } from '../../../src/checks/verify/backup.ts';
import type { CheckResult } from '../../../src/checks/verify/verify.ts';
import { emptyState } from '../../../src/engine/state.ts';
import { clusterOf } from '../preflight/hosts.ts';
import { ask, NOW, type Situation } from './situation.ts';

const HOUR = 3600;
const ago = (seconds: number): number => NOW / 1000 - seconds;

describe('the check of scheduled backups', () => {
  const to = (destination: string): ReturnType<typeof clusterOf> =>
    clusterOf(`  backup: { recipients: [age1zvkyg2lqzraa2lnjvqej32nkuu0ues2s82hzrye869xeexvn73equnujwj], to: [${destination}] }`);
  const cluster = to('/mnt/b');
  const check = (text: string, situation: Situation = {}): CheckResult =>
    ask('backup', { cluster, printed: { 'cp-1': text }, ...situation });
  const made = `schedule waiting\nsuccess ${ago(HOUR)} 9 /mnt/b/a.backup`;

  test.each([
    [`${made}\nfailure ${ago(60)} disk full`, 'the backup of 1 min ago failed: disk full'],
    [`${made}\ndue ${ago(HOUR)}`, 'the backup that was due 1 h ago was not made'],
    [`${made}\ngone /mnt/b/a.backup`, 'the last backup is missing or incomplete: /mnt/b/a.backup'],
    [`${made}\nmissing /opt/slipway/bin/age`, 'scheduled backups cannot run without /opt/slipway/bin/age'],
    [`${made}\ndirectory /mnt/b absent`, 'the backup destination /mnt/b does not exist'],
    [`${made}\ndirectory /mnt/b read-only`, 'the backup destination /mnt/b is read-only'],
    [`${made}\ndirectory /mnt/b unresponsive`, 'the backup destination /mnt/b does not respond'],
    [`${made}\nstate missing\nstate behind`, 'scheduled backups cannot run without a copy of the state directory'],
    ['schedule dead', 'slipway-backup.timer is not running, so no scheduled backups are made'],
    ['schedule elapsed', 'the schedule of slipway-backup.timer has no future date'],
  ])('fails for %j, and only warns at the end of a run', (text, what) => {
    expect(check(text)).toMatchObject({ ok: 'fail', message: `cp-1: ${what}` });
    expect(check(text, { statesAreCurrent: false })).toMatchObject({ ok: 'warn', message: `cp-1: ${what}` });
  });

  test('passes before the first backup, which creates the default directory', () => {
    const text = `schedule waiting\ndue ${ago(-HOUR)}\ndirectory /var/backups/slipway absent`;
    expect(check(text, { cluster: to('/var/backups/slipway') })).toMatchObject({ ok: 'pass', message: 'none was due yet' });
  });

  test('counts buckets and network file systems as off-host, and no local directory', () => {
    const on = (type: string): boolean | undefined =>
      hasOffHostDestination(cluster, [{ id: 'backup', ...check(`directory /mnt/b ${type}`) }]);
    expect(['nfs', 'smb2', 'xfs', 'absent'].map(on)).toEqual([true, true, false, false]);
    const bucket = to('{ s3: { endpoint: "https://s3.example.com", bucket: spare, credentialsFile: key } }');
    expect([bucket, clusterOf(), cluster].map((one) => hasOffHostDestination(one, []))).toEqual([true, false, undefined]);
  });
});

describe('the check of local snapshots', () => {
  const check = (text: string, situation: Situation = {}): CheckResult => ask('snapshots', { printed: { 'cp-1': text }, ...situation });
  const since = (seconds: number): string => `schedule waiting\ntimer active\nscheduled ${ago(seconds)}`;
  const hourOld = 'snapshot cp-1-20261121T110000Z-v1.37.2.db 4096';
  const dayOld = 'snapshot cp-1-20261120T120000Z-v1.37.2.db 4096';

  test.each([
    [since(HOUR / 2), 'none was due yet'],
    [`${since(HOUR / 2)}\n${dayOld}`, '1 snapshot, the newest is 24 h old'],
    [`${since(99 * HOUR)}\nsucceeded ${ago(HOUR + 2)}\n${dayOld}\n${hourOld}`, '2 snapshots, the newest is 1 h old'],
  ])('passes for %j', (text, message) => {
    expect(check(text)).toEqual({ ok: 'pass', message });
  });

  test.each([
    [since(3 * HOUR), 'overdue: there is none'],
    [`${since(99 * HOUR)}\n${dayOld}`, 'overdue: the newest is 24 h old'],
    [`${since(99 * HOUR)}\nsnapshot cp-1-20991121T110000Z-v1.37.2.db 1\n${dayOld}`, 'overdue: the newest is 24 h old'],
    [`${since(60)}\nfailed ${ago(5)} not enough disk space\n${hourOld}`, 'of 5 s ago failed: not enough disk space'],
    [`${since(60)}\nsucceeded ${ago(5)}\n${hourOld}`, 'is missing from /var/lib/slipway/snapshots'],
    [`schedule dead\ntimer inactive\n${hourOld}`, 'slipway-snapshot.timer is not running'],
  ])('fails for %j, and only warns at the end of a run', (text, what) => {
    expect(check(text)).toMatchObject({ ok: 'fail', message: expect.stringContaining(what) });
    expect(check(text, { statesAreCurrent: false }).ok).toBe('warn');
  });

  test('warns on a member that never had the timer, and fails on one that has lost it', () => {
    const text = 'schedule dead\nmissing /etc/systemd/system/slipway-snapshot.timer';
    expect(check(text)).toMatchObject({ ok: 'warn', hint: 'slipway apply' });
    expect(check(text, { states: { 'cp-1': { ...emptyState, recorded: { 'cp-1/snapshots/timer': '1' } } } }).ok).toBe('fail');
  });
});
