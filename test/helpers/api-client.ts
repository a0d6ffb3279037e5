import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect } from '@jest/globals';
import { parse } from 'yaml';
import { packageRoot } from '../../src/base/package-root.ts';
import { entriesOf, logDirectory, runLogsOf, type Entry } from '../../src/cli/run/log-file.ts';
import type { TestLab } from './lab.ts';

/** What a client of client.py prints. */
export interface Outcome {
  requests: number;
  failed: [number, string, string][];
  gap: number;
  /** Requests that an API server at its end had not taken, and that were sent again. */
  sentOn: number;
}

export const MODES = ['new', 'kept'] as const;

/** Puts the client on a host, with an administrator's certificate. */
export async function installClient(lab: TestLab, host: string): Promise<void> {
  const { stdout } = await lab.ok('kubeconfig');
  const { clusters, users } = parse(stdout) as {
    clusters: { cluster: Record<string, string> }[];
    users: { user: Record<string, string> }[];
  };
  const files = {
    'ca.crt': clusters[0]!.cluster['certificate-authority-data']!,
    'client.crt': users[0]!.user['client-certificate-data']!,
    'client.key': users[0]!.user['client-key-data']!,
    'client.py': (await readFile(join(packageRoot(), 'test/helpers/client.py'))).toString('base64'),
  };
  const written = Object.entries(files).map(([name, bytes]) => `echo ${bytes} | base64 -d >${name}`);
  await lab.on(
    host,
    `DEBIAN_FRONTEND=noninteractive apt-get -q -y install --no-install-recommends python3-minimal libpython3-stdlib >/dev/null; mkdir -m 0700 /root/client; cd /root/client; ${written.join('; ')}`,
  );
}

/**
 * Starts a client of each mode, or one that asks a Service at its address, and resolves when they are under way; `end` ends them and tells what they saw, in the
 * order of MODES.
 */
export async function startClients(lab: TestLab, host: string, service?: string): Promise<{ end(): Promise<Outcome[]> }> {
  const modes = service === undefined ? MODES : ['service'];
  await lab.on(host, 'rm -f /root/client/end*');
  const clients = modes.map((mode) => lab.on(host, `python3 /root/client/client.py ${mode} ha-${mode} /root/client/end ${service ?? ''}`));
  await lab.on(host, modes.map((mode) => `until [ -e /root/client/end.ha-${mode} ]; do sleep 0.1; done`).join('; '));
  return {
    end: async () => {
      await lab.on(host, 'touch /root/client/end');
      return (await Promise.all(clients)).map((text) => JSON.parse(text) as Outcome);
    },
  };
}

/**
 * Seconds without an answer that a client may see at an event, and requests that may fail at it: a member that leaves may have led, and an election takes
 * up to two times etcd's election timeout of one second; a client sends one request in a twentieth of a second and gives up after one.
 */
const GAP = 4;
const FAILED = 8;

/** Expects that clients on w-1 are served while something goes on. */
export async function served(lab: TestLab, event: string, work: () => Promise<unknown>): Promise<void> {
  const clients = await startClients(lab, 'w-1');
  await work();
  for (const [i, { requests, failed, gap }] of (await clients.end()).entries()) {
    const reasons = [...new Set(failed.map(([, , why]) => why))];
    const seen = `${event}, ${MODES[i]} connections: ${failed.length} of ${requests} requests failed, longest gap ${gap.toFixed(1)} s ${JSON.stringify(reasons)}`;
    process.stderr.write(`${seen}\n`);
    expect([seen, failed.length <= FAILED, gap <= GAP]).toEqual([seen, true, true]);
  }
}

/** When the steps began and ended by which runs in this lab handed the leadership of etcd over, in seconds since 1970. */
export async function handOvers(lab: TestLab): Promise<(readonly [from: number, to: number])[]> {
  const io = { env: { ...process.env, ...lab.env } };
  const runs = await runLogsOf(join(lab.directory, 'cluster.yaml'), { io, most: Infinity });
  const isEnd = (entry: Entry): boolean => entry.code === 'step.done' && entry.step.id.endsWith('/etcd/leadership');
  const ends = await Promise.all(runs.map((run) => entriesOf(join(logDirectory(io), run), isEnd)));
  return ends
    .flat()
    .flatMap((end) => (end.code === 'step.done' ? [[(Date.parse(end.time) - end.ms) / 1000, Date.parse(end.time) / 1000] as const] : []));
}
