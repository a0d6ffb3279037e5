import { chmod, mkdir, mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { execa } from 'execa';
import { BIN } from '../../../src/components/topology.ts';
import { everyScript } from './scripts.ts';

/** Each makes a file where it is run: a redirection needs no command. No space: some values stand in lists of words. */
const payloads: Readonly<Record<string, string>> = {
  'a command': 'x;:>$PWNED;',
  'a substitution': '$(:>$PWNED)',
  'an old substitution': '`:>$PWNED`',
  'the end of single quotes': "x';:>$PWNED;'",
  'the end of double quotes': 'x";:>$PWNED;"',
  'another line': 'x\n:>$PWNED\n',
};

/** The scripts in which a value of the stranger's stands. */
const concerned = (payload: string): [string, string][] => everyScript(payload).filter(([, script]) => script.includes('PWNED'));

describe('what a stranger says stands in commands as data', () => {
  let directory: string;
  beforeEach(async () => {
    directory = await mkdtemp(join(tmpdir(), 'slipway-quoting-'));
    await Promise.all(['run', 'stubs', 'scripts', 'made'].map((name) => mkdir(join(directory, name))));
    // Commands succeed and say something, so that scripts get to their ends; the clock runs fast, so that they give up soon.
    const stub = async (name: string, text: string): Promise<void> =>
      writeFile(join(directory, 'stubs', name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
    for (const name of COMMANDS) await stub(name, 'echo "x y z"');
    await stub('date', 'echo $(($(/bin/date +%s%N) / 1000000))');
    await stub('cut', 'case "$*" in *" /proc/uptime") exec date ;; esac; exec /usr/bin/cut "$@"');
    await stub('sleep', ':');
    await writeFile(join(directory, 'run', 'subnet.env'), 'FLANNEL_SUBNET=10.244.0.1/24\n');
    await Promise.all(['', 'run', 'scripts', 'made'].map((name) => chmod(join(directory, name), 0o777)));
  });
  afterEach(() => rm(directory, { recursive: true, force: true }));

  /** Runs scripts side by side, as nobody; returns the numbers of those that are no shell text, and of those that made a file. */
  async function run(scripts: readonly string[]): Promise<{ broken: number[]; made: number[] }> {
    await Promise.all(scripts.map((text, i) => writeFile(join(directory, 'scripts', String(i)), safe(text))));
    const nobody = process.getuid?.() === 0 ? { uid: 65_534, gid: 65_534 } : {};
    const driver = `cd ${directory}/scripts
for s in *; do sh -n "$s" 2>/dev/null || echo "$s"; PWNED=${directory}/made/$s timeout -k 1 10 sh "$s" </dev/null >/dev/null 2>&1 & done
wait`;
    const env = { PATH: `${join(directory, 'stubs')}:/usr/bin:/bin` };
    const { stdout } = await execa('sh', ['-c', driver], { env, extendEnv: false, ...nobody });
    return { broken: stdout.split('\n').filter(Boolean).map(Number), made: (await readdir(join(directory, 'made'))).map(Number) };
  }

  const safe = (text: string): string =>
    text
      .replaceAll(BIN, join(directory, 'stubs'))
      .replaceAll('/run/flannel/', join(directory, 'run/'))
      .replaceAll(/(?<![\w/])\/(run|var|etc|opt)\//g, `${directory}/run/`);

  test.each(Object.entries(payloads))('%s', async (_, payload) => {
    const scripts = concerned(payload);
    const { broken, made } = await run(scripts.map(([, text]) => text));
    const ids = (numbers: readonly number[]): string[] => numbers.map((i) => scripts[i]![0]);
    expect({ broken: ids(broken), made: ids(made) }).toEqual({ broken: [], made: [] });
  });

  test('in all of these', () => {
    const ids = concerned('-PWNED-').map(([id]) => id.replaceAll(/\d?-PWNED-/g, 'X'));
    expect([...new Set(ids)].sort()).toEqual([
      'X/api-endpoint/balancer',
      'X/flannel-store/users',
      'X/kube-apiserver/serves',
      'X/ready/units',
      'X/remove/etcd-user-X',
      'X/remove/node-X',
      'X/reset/packages',
      'X/restore/data',
      'X/restore/etcd',
      'caller',
      'cp-1/remove/node-cp-2',
      'cp-2/reset/packages',
      'observer',
      'probe admission',
      'probe api-endpoint',
      'probe flannel',
      'probes of a host',
      'station',
      'work encryption',
      'work exec-logs',
    ]);
  });

  // What would be seen if it were not so.
  test.each(Object.entries(payloads))('as %s would not raw', async (_, payload) => {
    const raw = [`echo ${payload}`, `echo '${payload}'`, `echo "${payload}"`];
    expect((await run(raw)).made).not.toEqual([]);
  });
});

/** What scripts call that could change this machine, were it not for its owner. */
const COMMANDS = [
  ...['kubectl', 'etcdctl', 'ctr', 'systemctl', 'journalctl', 'ip', 'bridge', 'iptables', 'ip6tables', 'iptables-save', 'ip6tables-save'],
  ...['iptables-restore', 'ip6tables-restore', 'nft', 'apt-get', 'apt-mark', 'dpkg', 'umount', 'mount', 'modprobe', 'useradd', 'userdel'],
];
