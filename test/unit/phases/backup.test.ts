import { describe, expect, test } from '@jest/globals';
import { makePlan } from '../../../src/engine/plan.ts';
import type { HostState } from '../../../src/engine/state.ts';
import type { Step } from '../../../src/engine/step.ts';
import { backup } from '../../../src/phases/backup.ts';
import { contextOf, only, statesAfter } from './context.ts';

const KEY = 'age1zvkyg2lqzraa2lnjvqej32nkuu0ues2s82hzrye869xeexvn73equnujwj';
const spec = (schedule: string): string => `  backup: { schedule: "${schedule}", recipients: [${KEY}] }`;

const planned = (schedule: string | undefined, states: Record<string, HostState> = {}): readonly Step[] => {
  const context = { ...contextOf(schedule === undefined ? '' : spec(schedule)), states };
  return makePlan(only(backup), context, states).steps;
};
const running = (states: Record<string, HostState>): Record<string, HostState> => ({
  'cp-1': { ...states['cp-1']!, probes: { backup: 'timer active\nservice inactive' } },
});

describe('scheduled backups', () => {
  test('are set up on hosts of etcd, and once', () => {
    const steps = planned('daily');
    expect(new Set(steps.map(({ host }) => host))).toEqual(new Set(['cp-1']));
    expect(steps.at(-1)!.summary).toBe('start the backup timer');
    expect(planned('daily', running(statesAfter(steps, {})))).toEqual([]);
  });

  test('start their timer anew at another time, and when it was stopped', () => {
    const states = statesAfter(planned('daily'), {});
    expect(planned('04:30', running(states)).map(({ id }) => id)).toEqual([
      'cp-1/backup/file/etc/systemd/system/slipway-backup.timer',
      'cp-1/backup/timer',
    ]);
    const stopped = { 'cp-1': { ...states['cp-1']!, probes: { backup: 'timer inactive' } } };
    expect(planned('daily', stopped).map(({ id }) => id)).toEqual(['cp-1/backup/timer']);
  });

  test('run at once when their settings change after a failure, and not in every apply', () => {
    const states = { 'cp-1': { ...statesAfter(planned('daily'), {})['cp-1']!, probes: { backup: 'timer active\nfailure 1 no space' } } };
    expect(planned('04:30', states).at(-1)!.id).toBe('cp-1/backup/catch-up');
    expect(planned('daily', states)).toEqual([]);
  });

  test('go to a bucket with an access key that no plan shows, and that leaves the hosts with it', () => {
    const place = 's3: { endpoint: "https://minio.example.com:443", bucket: spare, prefix: a/b, credentialsFile: /keys, pathStyle: false }';
    const context = contextOf(`  backup: { recipients: [${KEY}], to: [/srv/backup, { ${place} }] }`);
    const ownFiles = new Map([['credentials:1', Buffer.from('id\nhidden\n')]]);
    const { steps } = makePlan(only(backup), { ...context, ownFiles }, {});
    expect(JSON.stringify(steps)).not.toContain('hidden');
    // It is another one in every checkout.
    expect(JSON.stringify(steps)).not.toContain('/keys');
    const scripts = steps.flatMap(({ action }) => (action.kind === 'file' && 'text' in action.content ? [action.content.text] : []));
    expect(
      scripts.filter(
        (text) => text.includes('https://spare.minio.example.com:443$path') && text.includes("'host:spare.minio.example.com'"),
      ),
    ).toHaveLength(1);
    const states = running(statesAfter(steps, {}));
    expect(makePlan(only(backup), { ...context, ownFiles, states }, states).steps).toEqual([]);
    const other = new Map([['credentials:1', Buffer.from('id\nnew\n')]]);
    expect(makePlan(only(backup), { ...context, ownFiles: other, states }, states).steps.map(({ id }) => id)).toEqual([
      'cp-1/backup/file/etc/slipway/backup/s3-1.credentials',
    ]);
    const without = planned('daily', states).find(({ id }) => id === 'cp-1/backup/leftovers');
    expect(without?.action).toMatchObject({ script: 'rm -f /etc/slipway/backup/s3-1.credentials /etc/slipway/backup/s3-1' });
  });

  test('are taken away when the cluster file has no schedule any more', () => {
    const states = running(statesAfter(planned('daily'), {}));
    expect(planned(undefined, states).map(({ id }) => id)).toEqual(['cp-1/backup/withdraw']);
    expect(planned(undefined)).toEqual([]);
  });
});
