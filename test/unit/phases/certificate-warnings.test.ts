import { chmod, mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { execa } from 'execa';
import { renew } from '../../../playbooks/renew.ts';
import { certificates, EXPIRES_SOON_CONDITION } from '../../../src/components/certificates.ts';
import { makePlan } from '../../../src/engine/plan.ts';
import { certificateWarnings } from '../../../src/phases/certificate-warnings.ts';
import { createCa, signer } from '../../../src/pki/ca.ts';
import { issueCertificate } from '../../../src/pki/issue.ts';
import { namedCertificates } from '../../../src/verbs/certificates.ts';
import { NODES_PROBE } from '../../../src/view/nodes.ts';
import { nodesProbe } from '../../helpers/node-lines.ts';
import { spec } from '../pki/specs.ts';
import { contextOf, only } from './context.ts';
import { installed } from './installed.ts';

const DAY = 86_400_000;

describe('the timer that warns of certificates', () => {
  test('runs on control planes, and looks again when what it warns of is renewed', () => {
    const { context } = installed(contextOf());
    const fresh = makePlan(only(certificateWarnings), contextOf(), {}).steps;
    expect([...new Set(fresh.map(({ host }) => host)), fresh.at(-1)!.id]).toEqual(['cp-1', 'cp-1/certificates/timer']);
    const renewing = namedCertificates(context, ['cp-1/etcd-peer']);
    const looks = (states: typeof context.states): number =>
      makePlan(renew, { ...context, states, intent: { verb: 'renew', certificates: renewing } }, states).steps.filter(
        ({ id }) => id === 'cp-1/certificates/look',
      ).length;
    expect(looks(context.states)).toBe(0);
    const nodes = `ready cp-1 True\ntrouble cp-1 ${EXPIRES_SOON_CONDITION} soon\nversion cp-1 v1.37.2`;
    const probes = { ...context.states['cp-1']!.probes, [NODES_PROBE.name]: nodesProbe(nodes) };
    expect(looks({ ...context.states, 'cp-1': { ...context.states['cp-1']!, probes } })).toBe(1);
  });
});

describe('what it runs', () => {
  let directory: string;
  beforeEach(async () => {
    directory = await mkdtemp(join(tmpdir(), 'slipway-certificates-'));
    await mkdir(join(directory, 'pki'));
    await mkdir(join(directory, 'metrics'));
  });
  afterEach(() => rm(directory, { recursive: true }));

  /** With certificates that end in so many days, and a node that has the condition already, or not. */
  async function look(days: readonly number[], was: string): Promise<{ patch: string; metrics: string }> {
    const now = Date.now();
    const { certificatePem, keyPem } = await createCa('etcd', { cluster: 'prod', now: now - 400 * DAY, generation: 1 });
    const authority = await signer({ name: 'etcd', certificatePem, keyPem, bridgePem: undefined });
    for (const [i, left] of days.entries()) {
      const pair = await issueCertificate(spec({ authority: 'etcd', validDays: left }), authority, { now });
      await writeFile(join(directory, 'pki', `${i}.crt`), pair.certificatePem);
    }
    const patch = join(directory, 'patch');
    const kubectl = join(directory, 'kubectl');
    await writeFile(kubectl, `#!/bin/sh\ncase $1 in get) printf '%s' '${was}' ;; patch) printf '%s' "$7" >${patch} ;; esac\n`);
    await chmod(kubectl, 0o755);
    const { files } = certificates.declare({ cluster: contextOf().cluster, host: { name: 'cp-1', roles: ['control-plane'] } } as never);
    const [script] = files!.flatMap(({ from }) => ('template' in from && from.template.endsWith('look.sh.hbs') ? [from] : []));
    const places = {
      certificates: `${directory}/pki/*.crt`,
      former: [`${directory}/pki/3.crt`],
      metrics: `${directory}/metrics ${directory}/none`,
    };
    const data = { ...script!.data, kubectl, ...places };
    await execa('sh', ['-c', contextOf().render(script!.template, data)]);
    const read = (path: string): Promise<string> => readFile(path, 'utf8').catch(() => '');
    return { patch: await read(patch), metrics: await read(join(directory, 'metrics/slipway-certificates.prom')) };
  }

  test('sets the condition of the node when one ends soon, and names the first that is in use', async () => {
    const { patch, metrics } = await look([300, 50, 20, 5], '');
    const [condition] = (JSON.parse(patch) as { status: { conditions: Record<string, string>[] } }).status.conditions;
    expect(condition).toMatchObject({ type: EXPIRES_SOON_CONDITION, status: 'True', lastTransitionTime: expect.stringMatching(/Z$/) });
    const ends = new Date(Date.now() + 20 * DAY).toISOString().slice(0, 10);
    expect(condition!['message']).toMatch(
      new RegExp(`^certificates that expire within 60 days: 2, the first is .*/pki/2\\.crt on ${ends}\\.`),
    );
    const lines = metrics.trim().split('\n').slice(1);
    expect(lines.map((line) => Math.round((Number(line.split(' ')[1]) * 1000 - Date.now()) / DAY))).toEqual([300, 50, 20]);
  });

  test('takes it back afterwards, and says nothing of a node that never had it', async () => {
    expect((await look([300], 'True')).patch).toMatch(/"status":"False".*"lastTransitionTime"/s);
    expect((await look([300], 'False')).patch).not.toContain('lastTransitionTime');
    await rm(join(directory, 'patch'));
    expect((await look([300], '')).patch).toBe('');
  });
});
