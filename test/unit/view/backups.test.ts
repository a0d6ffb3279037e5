import { describe, expect, test } from '@jest/globals';
import { placeOf, scheduledBackups, type ScheduledBackups } from '../../../src/view/backups.ts';
import { clusterOf } from '../preflight/hosts.ts';

const cluster = clusterOf();
const hosts = ['cp-1', 'cp-2'].map((name) => ({ ...cluster.hosts[0]!, name }));
const NOW = 2_000_000_000;
const read = (first: string, second = 'timer active\nservice inactive', to = ['/mnt/backup']): ScheduledBackups =>
  scheduledBackups(
    { hosts, backup: { schedule: 'daily', recipients: [], keep: 1, to } },
    { printed: ({ name }) => (name === 'cp-1' ? first : second), now: NOW * 1000 },
  );
const success = (ago: number): string => `success ${NOW - ago} 4096 /mnt/backup/a.backup`;
const failure = (ago: number): string => `failure ${NOW - ago} /mnt/backup is not there`;

describe('the scheduled backups of a cluster', () => {
  test('count by the newest of all hosts', () => {
    const { last, failures } = read(`timer active\n${success(90_000)}`, `timer active\n${success(3600)}`);
    expect(last).toEqual({ host: 'cp-2', time: (NOW - 3600) * 1000, bytes: 4096, path: '/mnt/backup/a.backup' });
    expect(failures).toEqual([]);
  });

  test('count from a clock that was far ahead only where there is no other', () => {
    expect(read(success(-30 * 86_400), success(30)).last?.host).toBe('cp-2');
    expect(read(success(-30 * 86_400)).last?.host).toBe('cp-1');
  });

  test('may lie where no host is', () => {
    expect(placeOf(read(`timer active\nsuccess ${NOW} 1 s3://spare/a.backup`).last!)).toBe('s3://spare/a.backup by cp-1');
  });

  test('have failed only as long as no host has made one since', () => {
    expect(read(`timer active\n${success(90_000)}\n${failure(60)}`).failures[0]).toEqual({
      host: 'cp-1',
      time: (NOW - 60) * 1000,
      why: '/mnt/backup is not there',
    });
    expect(read(`timer active\n${failure(60)}`, `timer active\n${success(30)}`).failures[0]).toBeUndefined();
    expect(read(`timer active\n${success(-30 * 86_400)}\n${failure(60)}`).failures[0]).toBeDefined();
    expect(read(`${success(-30 * 86_400)}\n${failure(60)}`, success(30)).failures[0]).toBeUndefined();
  });

  test('that are being made have not failed yet, unless they never end', () => {
    const begun = (ago: number): string => `timer active\nservice activating\nfailure ${NOW - ago} it was ended before it was done`;
    expect(read(begun(60)).failures[0]).toBeUndefined();
    expect(read(begun(7 * 3600)).failures[0]?.why).toBe('it was ended before it was done');
  });

  test('ignore malformed lines', () => {
    expect(read('timer active\nsuccess soon 12 nowhere\nfailure 1').last).toBeUndefined();
  });

  test('stay failed on a member that writes its own, whatever the others have made since', () => {
    expect(read(failure(60), success(30), ['/var/backups/slipway']).failures).toMatchObject([{ host: 'cp-1' }]);
  });

  test('have failed when the run began in the second in which the previous one ended', () => {
    expect(read(`${success(60)}\n${failure(60)}`).failures).toHaveLength(1);
  });

  test('are overdue when the scheduled time has passed without a run', () => {
    const due = (ago: number): string => `${success(90_000)}\ndue ${NOW - ago}`;
    expect(read(due(3600)).overdue).toEqual([{ host: 'cp-1', time: (NOW - 3600) * 1000 }]);
    for (const text of [due(60), `${due(3600)}\nservice activating`, `${due(3600)}\n${failure(3600)}`])
      expect(read(text).overdue).toEqual([]);
  });

  test('have vanished only if they were the newest in their destination, and no later run can have pruned them', () => {
    const gone = `${success(3600)}\ngone /mnt/backup/a.backup`;
    expect(read(gone).vanished).toMatchObject([{ host: 'cp-1', path: '/mnt/backup/a.backup' }]);
    for (const other of [success(60), failure(60), 'service activating']) expect(read(gone, other).vanished).toEqual([]);
    const local = (text: string): string => text.replaceAll('/mnt/backup', '/var/backups/slipway');
    expect(read(local(gone), local(success(60)), ['/var/backups/slipway']).vanished).toHaveLength(1);
  });
});
