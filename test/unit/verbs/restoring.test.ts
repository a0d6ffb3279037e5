import { describe, expect, test } from '@jest/globals';
import { apply } from '../../../playbooks/apply.ts';
import { restoreFromBackup } from '../../../playbooks/restore.ts';
import { makePlan } from '../../../src/engine/plan.ts';
import type { Context } from '../../../src/phases/context/context.ts';
import type { OpenCluster } from '../../../src/verbs/open/cluster.ts';
import { planning, type Wanted } from '../../../src/verbs/planning.ts';
import { API_DOWN } from '../../helpers/scripted-api.ts';
import { scriptedHost } from '../../helpers/scripted-host.ts';
import { contextOf } from '../phases/context.ts';
import { installed } from '../phases/installed.ts';

const KEY = 'age1zvkyg2lqzraa2lnjvqej32nkuu0ues2s82hzrye869xeexvn73equnujwj';
const BUCKET = `  backup: { recipients: [${KEY}], to: [{ s3: { endpoint: "https://s3.example.com", bucket: spare, credentialsFile: /gone } }] }`;

/** What a verb plans from on these hosts, and what it has warned of. */
async function gathered(found: Context, wanted: Wanted): Promise<{ context: Context; warnings: string[] }> {
  const warnings: string[] = [];
  const open = {
    cluster: found.cluster,
    locate: () => ({}),
    sourceTools: () => ({}),
    runner: async (host: string) => scriptedHost(host).on('', API_DOWN),
    gather: async () => ({ context: found, states: found.states, stamps: {} }),
    emit: ({ message }: { message: string }) => warnings.push(message),
  } as unknown as OpenCluster;
  return { context: (await planning(open, wanted).gather()).context, warnings };
}

describe('a restore', () => {
  test('does not need the manifests, and has none by which it could delete what it has brought back', async () => {
    const lost = contextOf('  addons: { manifests: [/gone] }');
    await expect(gathered(lost, {})).rejects.toMatchObject({ code: 'MANIFEST_UNREADABLE' });
    for (const found of [contextOf(), lost])
      expect((await gathered(found, { intent: { verb: 'restore', driftOnly: false } })).context.userAddons).toBeUndefined();
  });

  test('goes on without the access key of a bucket, and leaves hosts the one that they have', async () => {
    const fresh = contextOf(BUCKET);
    await expect(gathered(fresh, {})).rejects.toMatchObject({ code: 'BACKUP_FILE_UNREADABLE' });
    const running = installed({ ...fresh, ownFiles: new Map([['credentials:0', Buffer.from('id\nsecret\n')]]) }).context;
    for (const found of [fresh, running]) {
      const { context, warnings } = await gathered(found, { intent: { verb: 'restore', driftOnly: false } });
      expect(warnings).toEqual([expect.stringContaining('/gone, which the hosts need for their backups, cannot be read')]);
      const playbooks = [restoreFromBackup({ sha256: 'a'.repeat(64), size: 1, run: 'r1', at: 0 }), apply];
      const ids = playbooks.flatMap((playbook) => makePlan(playbook, context, context.states).steps.map(({ id }): string => id));
      expect(ids.filter((id) => /s3-1.credentials|leftovers/.test(id))).toEqual([]);
      expect(ids.includes('cp-1/backup/file/etc/slipway/backup/s3-1')).toBe(found === fresh);
    }
  });
});
