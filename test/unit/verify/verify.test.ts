import { describe, expect, test } from '@jest/globals';
import { glance, verify, type Answer } from '../../../src/checks/verify/index.ts';
import type { EngineEvent } from '../../../src/engine/events.ts';
import { verifyChecks } from '../../../src/providers/index.ts';
import { API_DOWN } from '../../helpers/scripted-api.ts';
import { scriptedHost } from '../../helpers/scripted-host.ts';
import { clusterOf } from '../preflight/hosts.ts';
import { context } from './situation.ts';

describe('a verification of hosts that nobody reaches', () => {
  test('says that, answers every check in order, and blames nothing else', async () => {
    const events: EngineEvent[] = [];
    const all =
      '  addons: { metricsServer: true }\n  backup: { recipients: [age1zvkyg2lqzraa2lnjvqej32nkuu0ues2s82hzrye869xeexvn73equnujwj] }\n';
    const answers = await verify(context({ events, cluster: clusterOf(all) }), {
      deep: true,
      suffix: 'abc',
    });
    expect(answers.map(({ id }) => id)).toEqual(
      verifyChecks.map(({ id }) => id).filter((id) => id !== 'unenforced-policies' && id !== 'cni'),
    );
    expect(answers.filter(({ ok }) => ok === 'fail').map(({ id }) => id)).toEqual(['hosts', 'pods']);
    expect(answers.find(({ id }) => id === 'hosts')).toMatchObject({ message: 'cp-1, w-1 and w-2: nobody is there' });
    // Whose hosts they are was gathered before.
    const others = answers.filter(({ id, ok }) => ok !== 'fail' && id !== 'identity');
    expect(others.every(({ ok, message }) => ok === 'untried' && message.startsWith('not tried'))).toBe(true);
    for (const code of ['check.started', 'check.done'] as const)
      expect(events.filter((event) => event.code === code)).toHaveLength(answers.length);
  });
});

describe('a verification with hosts that could not be read', () => {
  /** The named hosts are not there; on the others each probe prints this. */
  async function without(unread: readonly string[], prints: string): Promise<{ answers: Record<string, Answer>; events: EngineEvent[] }> {
    const events: EngineEvent[] = [];
    const whole = context({ events });
    const answers = await verify(
      {
        ...whole,
        cluster: { ...whole.cluster, hosts: whole.cluster.hosts.filter(({ name }) => !unread.includes(name)) },
        unread: whole.cluster.hosts
          .filter(({ name }) => unread.includes(name))
          .map((host) => ({ host, why: `root@${host.name} refused the login to ${host.name}`, hint: 'Check the user.' })),
        runner: async (host) =>
          scriptedHost(host)
            .on('@problem', { code: 1 })
            .on(/\/nodes\?|\/deployments\//, API_DOWN)
            .on(
              '@probe',
              (script) =>
                [...script.matchAll(/@probe %s\\n' ([\w-]+)/g)].map(([, id]) => `@probe ${id}\n${prints}\n`).join('') + '\n@probe end\n',
            ),
      },
      { deep: false, suffix: 'abc' },
    );
    return { answers: Object.fromEntries(answers.map((answer) => [answer.id, answer])), events };
  }

  test('names a host that answers what cannot be an answer in the check that asked it, and goes on', async () => {
    const { answers } = await without([], 'HTTP 200\n@lease 1 {"spec":{"holderIdentity":["cp-1"]}}');
    for (const id of ['controller-manager', 'scheduler'])
      expect(answers[id]).toMatchObject({ ok: 'fail', message: expect.stringMatching(/^cp-1 returned an invalid response: /) });
    expect(answers['kubelet']).toMatchObject({ ok: 'pass' });
  });

  test('names them with the way out, and says of each other check what it did not see', async () => {
    const { answers, events } = await without(['w-2'], 'HTTP 200');
    expect(answers['hosts']).toMatchObject({ ok: 'fail', message: 'w-2: root@w-2 refused the login to it', hint: 'Check the user.' });
    expect(answers['kubelet']).toEqual({
      id: 'kubelet',
      title: 'Every kubelet is healthy',
      ok: 'pass',
      message: '2 kubelets; not checked: w-2',
      unseen: ['w-2'],
    });
    // The one control plane was seen, and nothing of it runs on w-2.
    expect(answers['scheduler']!.message).not.toContain('w-2');
    expect(events).toContainEqual(expect.objectContaining({ code: 'check.done', id: 'kubelet', ok: true, result: 'pass' }));
  });

  test('tries nothing that needs a control plane where none answers, and says so of each', async () => {
    const { answers } = await without(['cp-1'], 'HTTP 200');
    const of = (ok: Answer['ok']): string[] => Object.values(answers).flatMap((answer) => (answer.ok === ok ? [answer.id] : []));
    expect(of('untried')).toEqual(
      expect.arrayContaining(['api-server', 'controller-manager', 'nodes', 'coredns', 'audit-log', 'pods', 'dns', 'privileged']),
    );
    expect(of('pass')).toEqual(expect.arrayContaining(['kubelet', 'kube-proxy']));
    expect(answers['pods']!.message).toBe('not tried: no control plane answers');
  });
});

test('a single look asks each host once, waits for nothing, and finds that nobody leads', async () => {
  const asked = Object.fromEntries(['cp-1', 'w-1', 'w-2'].map((name) => [name, scriptedHost(name)]));
  const stale = 'HTTP 200\n@lease 40 {"spec":{"holderIdentity":"cp-1_00000000-0000-0000-0000-000000000000"}}';
  for (const host of Object.values(asked))
    host
      .on('/deployments/', API_DOWN)
      .on(
        '@probe',
        (script) => [...script.matchAll(/@probe %s\\n' ([\w-]+)/g)].map(([, id]) => `@probe ${id}\n${stale}\n`).join('') + '\n@probe end\n',
      );
  const events: EngineEvent[] = [];
  const answers = await glance(context({ events, patience: 90, runner: async (host) => asked[host]! }));
  expect(answers.find(({ id }) => id === 'scheduler')).toMatchObject({
    ok: 'fail',
    message: expect.stringMatching(/^kube-scheduler has no leader/),
  });
  const probes = Object.values(asked).map(({ calls }) => calls.filter(({ script }) => script.includes('@probe')));
  expect([probes.map(({ length }) => length), asked['cp-1']!.calls.length]).toEqual([[1, 1, 1], 2]);
  const { script } = probes[0]![0]!;
  expect([...script.matchAll(/\btimeout -k 2 (\d+) /g)].every(([, seconds]) => Number(seconds) <= 10)).toBe(true);
  expect(new Set([...script.matchAll(/\bTAKEOVER='?(\d+)/g)].map(([, seconds]) => seconds))).toEqual(new Set(['0']));
  expect(events).toEqual([]);
});

test('a longer lease is waited for to its end', async () => {
  const args = 'leader-elect-lease-duration: 137s, leader-elect-retry-period: 26s';
  const cluster = clusterOf(`  components: { kube-controller-manager: { args: { ${args} } } }`);
  const host = scriptedHost('cp-1')
    .on('@problem', { code: 1 })
    .on(/\/nodes\?|\/deployments\//, API_DOWN)
    .on('@probe', '@probe end\n');
  await verify(context({ cluster, patience: 10, runner: async () => host }), { deep: false, suffix: 'abc' });
  const { script } = host.calls.find((call) => call.script.includes('FRESH='))!;
  for (const limit of [/\bFRESH=\D*137\b/, /\bTAKEOVER=\D*267\b/, /\btimeout -k 2 277 /]) expect(script).toMatch(limit);
});

test('what a cluster does not have is not checked', async () => {
  const answers = await verify(context({ cluster: clusterOf('  addons: { coredns: false }\n') }), { deep: false, suffix: 'abc' });
  expect(answers.map(({ id }) => id)).not.toContain('coredns');
  expect(answers.map(({ id }) => id)).not.toContain('dns');
});

test('ids are unique and are file names', () => {
  const ids = verifyChecks.map(({ id }) => id);
  expect(new Set(ids).size).toBe(ids.length);
  for (const id of ids) expect(id).toMatch(/^[a-z]+(-[a-z]+)*$/);
});

test('no pod is tried where each would have to pull its image, and one warning says so', async () => {
  const cluster = clusterOf(
    '  components: { kube-apiserver: { args: { enable-admission-plugins: "NodeRestriction, AlwaysPullImages" } } }',
  );
  const tried = verifyChecks.filter(({ smokeTest }) => smokeTest);
  expect(await verify(context({ cluster }), { deep: true, suffix: 'abc' }, tried)).toMatchObject([
    { id: 'pods', ok: 'warn', message: expect.stringContaining('AlwaysPullImages') },
  ]);
});
