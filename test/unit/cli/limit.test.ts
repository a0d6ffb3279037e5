import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { knownHosts, limitTo } from '../../../src/verbs/open/limit.ts';
import { main } from '../../../src/cli/main.ts';
import { runPreflight } from '../../../src/checks/guards/preflight.ts';
import type { EngineEvent } from '../../../src/engine/events.ts';
import type { Context } from '../../../src/phases/context/context.ts';
import { fakeIo } from '../init/io.ts';
import { change, clusterOf } from '../preflight/hosts.ts';
import { contextOf } from '../phases/context.ts';

describe('--limit', () => {
  const limit = (...given: string[]) => limitTo(clusterOf(), given);

  test('takes names and addresses, separated by commas or given several times, in the order of the file', () => {
    expect(limit()).toBeUndefined();
    expect(limit('w-1')).toEqual(['w-1']);
    expect(limit('w-2, w-1', 'w-1', '10.0.0.11')).toEqual(['cp-1', 'w-1', 'w-2']);
  });

  test('with ! before names takes all but these', () => {
    expect(limit('!w-1')).toEqual(['cp-1', 'w-2']);
    expect(limit('!w-1', '! 10.0.0.11')).toEqual(['w-2']);
    expect(limit('w-1,w-2,!w-1')).toEqual(['w-2']);
    expect(() => limit('w-1,!w-1')).toThrow(expect.objectContaining({ message: '--limit: no host is left', code: 'LIMIT_EMPTY' }));
  });

  test('takes no address for one of several hosts behind it', () => {
    const hosts = clusterOf().hosts.map((host) => ({ ...host, address: '127.0.0.1' }));
    expect(() => limitTo({ hosts }, ['127.0.0.1'])).toThrow('--limit: 3 hosts are behind 127.0.0.1');
  });

  test('takes the name that a host without one in the file is known by, unless the file gives it to another', async () => {
    const directory = await mkdtemp(join(tmpdir(), 'slipway-limit-'));
    const named = clusterOf();
    const [first, second, third] = named.hosts;
    const nameless = [second!, third!].map((host) => ({ ...host, name: host.address, named: false }));
    const state = join(directory, `${named.name}.state`);
    await mkdir(state);
    await writeFile(join(state, 'names.json'), JSON.stringify({ [second!.address]: 'w-1', [third!.address]: 'cp-1' }));
    const file = join(directory, 'cluster.yaml');
    const limited = async (...given: string[]) =>
      limitTo(await knownHosts({ ...named, hosts: [...nameless, first!] }, { file, given }), given);
    expect(await limited('w-1')).toEqual([second!.address]);
    expect(await limited('cp-1,w-1')).toEqual([second!.address, 'cp-1']);
    expect(await limited('!w-1')).toEqual([third!.address, 'cp-1']);
    await rm(directory, { recursive: true });
  });

  test.each([
    [['!w1'], '--limit: there is no host w1 in the cluster file', 'did you mean w-1?'],
    [['w1'], '--limit: there is no host w1 in the cluster file', 'did you mean w-1?'],
    [['w-1,cp-2,w-22'], '--limit: there is no host cp-2, w-22 in the cluster file', 'did you mean cp-1,w-2?'],
    [['database'], '--limit: there is no host database in the cluster file', 'hosts: cp-1, w-1, w-2'],
    [['w-1,'], '--limit: there is no host (an empty name) in the cluster file', 'hosts: cp-1, w-1, w-2'],
  ])('refuses %p', (given, message, hint) => {
    expect(() => limit(...given)).toThrow(expect.objectContaining({ message, hint, code: 'HOST_UNKNOWN', category: 'usage' }));
  });
});

describe('slipway', () => {
  let directory: string;
  beforeAll(async () => {
    directory = await mkdtemp(join(tmpdir(), 'slipway-limit-'));
    await writeFile(
      join(directory, 'cluster.yaml'),
      'spec: { hosts: [{ name: a-1, address: 192.0.2.1, roles: [control-plane, worker] }] }\n',
    );
  });
  afterAll(() => rm(directory, { recursive: true }));

  test.each(['plan', 'apply'])('%s refuses a host that is not in the file before it connects to any', async (verb) => {
    const io = fakeIo({ interactive: false, env: { XDG_STATE_HOME: directory } });
    expect(await main([verb, '-f', join(directory, 'cluster.yaml'), '--limit', 'a-2'], io)).toBe(3);
    expect(io.err()).toBe('error --limit: there is no host a-2 in the cluster file [HOST_UNKNOWN]\n  next: did you mean a-1?\n');
  });
});

describe('preflight', () => {
  function check(limit: readonly string[] | undefined): EngineEvent[] {
    const context = contextOf();
    const facts: Context['facts'] = {
      ...context.facts,
      'cp-1': change({ swap: [{ device: '/dev/sda2', size: 2 ** 31 }] })(context.facts['cp-1']!),
      'w-1': change({
        boot: {
          ...context.facts['w-1']!.boot!,
          sysctls: [{ place: '/etc/sysctl.d/zzzz.conf:1', key: 'net.ipv4.ip_forward', value: '0' }],
        },
      })(context.facts['w-1']!),
    };
    const events: EngineEvent[] = [];
    runPreflight({ ...context, facts, limit }, { emit: (event) => void events.push(event), skipCheck: [] });
    return events;
  }

  test('holds nothing against a host that is not to be changed', () => {
    expect(check(['w-1'])).toEqual([
      expect.objectContaining({ code: 'warning', message: expect.stringMatching(/^w-1: .* sets net.ipv4.ip_forward/) }),
    ]);
    expect(check(['w-2'])).toEqual([]);
    expect(() => check(['cp-1', 'w-2'])).toThrow('one preflight error');
    expect(() => check(undefined)).toThrow('one preflight error');
  });
});
