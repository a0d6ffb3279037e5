import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { contextOf } from '../phases/context.ts';

/** Three members with much to give back, of which `a` is this one and leads; a learner; and a clock that only their defragmentation moves. */
const ETCD = `date() { cat "$CLOCK" 2>/dev/null || echo 0; }
etcdctl() {
  url=$1; shift
  case $* in
    *'member list'*) printf '%s, started, %s, peer, %s, false\\n' 1 a 1 2 b 2 3 c 3; echo '0, started, l, peer, 0, true' ;;
    *status*) echo "{\\"member_id\\":$url,\\"leader\\":1,\\"revision\\":7,\\"dbSize\\":900000000,\\"dbSizeInUse\\":1000000}" ;;
    *defrag) [ $url != 0 ] || return 1; now=$(date); echo $((now + TAKES)) >"$CLOCK" ;;
  esac
}
`;

/** The members that were defragmented, in their order, when each takes so many seconds. */
function defragmented(seconds: number, ...args: string[]): string[] {
  const directory = mkdtempSync(join(tmpdir(), 'slipway-defrag-'));
  const script = contextOf().render('etcd/defrag.sh.hbs', { etcdctlAtUrl: 'etcdctl "$url"', url: '1' });
  const env = { ...process.env, CLOCK: join(directory, 'clock'), TAKES: String(seconds) };
  const { status, stdout, stderr } = spawnSync('sh', ['-c', ETCD + script, 'defrag', ...args], { env, encoding: 'utf8' });
  rmSync(directory, { recursive: true });
  expect([status, stderr]).toEqual([0, '']);
  return [...stdout.matchAll(/^(\w): from/gm)].map(([, name]) => name!);
}

test('members are defragmented one after the other, the leader last', () => {
  expect(defragmented(3)).toEqual(['b', 'c', 'a']);
});

test('one that takes so long that its API server may be fenced is the last of its night, unless etcd is full', () => {
  expect(defragmented(40)).toEqual(['b']);
  expect(defragmented(40, 'space')).toEqual(['b', 'c', 'a']);
});
