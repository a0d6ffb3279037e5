import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { coredns } from '../../../src/checks/verify/coredns.ts';
import { nodes } from '../../../src/checks/verify/nodes.ts';
import type { VerifyCheck } from '../../../src/checks/verify/verify.ts';
import { KUBECTL } from '../../../src/components/topology.ts';
import { context } from './situation.ts';

/** What a probe prints first with an API whose waits end at once, with `waited`, and that says `first` after the first of them and `later` after others. */
function probed(check: VerifyCheck, first: string, { patience = 30, waited = 0 } = {}): string {
  const directory = mkdtempSync(join(tmpdir(), 'slipway-settled-'));
  const kubectl = `case $* in
  *' --timeout='*) if [ -e said ]; then echo later; else echo "$FIRST"; fi >next; mv next said; exit ${waited} ;;
  *) cat said 2>/dev/null || echo "not waited for: $FIRST" ;;
esac`;
  try {
    writeFileSync(join(directory, 'kubectl'), kubectl);
    const known = context({ patience });
    const script = check.probe!(known.cluster.hosts[0]!, known)!.replaceAll(KUBECTL, 'sh kubectl');
    return execFileSync('sh', ['-c', script], { cwd: directory, env: { ...process.env, FIRST: first }, encoding: 'utf8' }).split('\n')[0]!;
  } finally {
    rmSync(directory, { recursive: true });
  }
}

const lapsed: [string, VerifyCheck][] = [
  ['ready w-1 False no+network', nodes],
  ['ready w-2 Unknown', nodes],
  ['{"status":{"unavailableReplicas":2}}', coredns],
];

test.each(lapsed)('%s, right after all was said to be well, is waited out', (first, check) => {
  expect(probed(check, first)).toBe('later');
});

test.each(lapsed)('%s is the answer where waiting has failed, or there is no time for it', (first, check) => {
  expect([probed(check, first, { waited: 1 }), probed(check, first, { patience: 0 })]).toEqual([first, `not waited for: ${first}`]);
});

test.each([
  ['ready w-1 True', nodes],
  ['ready stranger False', nodes],
  ['{"status":{"availableReplicas":1,"unavailableReplicas":1}}', coredns],
  ['{"spec":{"replicas":0},"status":{}}', coredns],
])('%s is nothing to wait for', (first, check) => {
  expect(probed(check, first)).toBe(first);
});
