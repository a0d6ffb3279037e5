import { describe, expect, test } from '@jest/globals';
import { placeOf, scheduledBackups, type ScheduledBackups } from '../../../src/view/backups.ts';
import { clusterOf } from '../preflight/hosts.ts';

const cluster = clusterOf();
const hosts = ['cp-1', 'cp-2'].map((name) => ({ ...cluster.hosts[0]!, name }));
const NOW = 2_000_000_000;
const read = (first: string, second = 'timer active\nservice inactive'): ScheduledBackups =>
  scheduledBackups(hosts, { printed: ({ name }) => (name === 'cp-1' ? first : second), now: NOW * 1000 });
const success = (ago: number): string => `success ${NOW - ago} 4096 /mnt/backup/a.backup`;
const failure = (ago: number): string => `failure ${NOW - ago} /mnt/backup is not there`;

describe('the scheduled backups of a cluster', () => {
  test('count by the newest of all hosts', () => {
    const { last, failed, stopped } = read(`timer active\n${success(90_000)}`, `timer active\n${success(3600)}`);
    expect(last).toEqual({ host: 'cp-2', time: (NOW - 3600) * 1000, bytes: 4096, path: '/mnt/backup/a.backup' });
    expect([failed, stopped]).toEqual([undefined, []]);
  });

  test('count from a clock that was far ahead only where there is no other', () => {
    expect(read(success(-30 * 86_400), success(30)).last?.host).toBe('cp-2');
    expect(read(success(-30 * 86_400)).last?.host).toBe('cp-1');
  });

  test('may lie where no host is', () => {
    expect(placeOf(read(`timer active\nsuccess ${NOW} 1 s3://spare/a.backup`).last!)).toBe('s3://spare/a.backup by cp-1');
  });

  test('have failed only as long as no host has made one since', () => {
    expect(read(`timer active\n${success(90_000)}\n${failure(60)}`).failed).toEqual({
      host: 'cp-1',
      time: (NOW - 60) * 1000,
      why: '/mnt/backup is not there',
    });
    expect(read(`timer active\n${failure(60)}`, `timer active\n${success(30)}`).failed).toBeUndefined();
    expect(read(`timer active\n${success(-30 * 86_400)}\n${failure(60)}`).failed).toBeDefined();
    expect(read(`${success(-30 * 86_400)}\n${failure(60)}`, success(30)).failed).toBeUndefined();
  });

  test('that are being made have not failed yet, unless they never end', () => {
    const begun = (ago: number): string => `timer active\nservice activating\nfailure ${NOW - ago} it was ended before it was done`;
    expect(read(begun(60)).failed).toBeUndefined();
    expect(read(begun(7 * 3600)).failed?.why).toBe('it was ended before it was done');
  });

  test('tell of timers that do not run, and of nothing that a host cannot mean', () => {
    expect(read('timer inactive').stopped).toEqual(['cp-1']);
    expect(read('timer active\nsuccess soon 12 nowhere\nfailure 1').last).toBeUndefined();
  });
});
