import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, test } from '@jest/globals';
import { upgrade } from '../../../playbooks/upgrade.ts';
import { KUBECTL } from '../../../src/components/topology.ts';
import { makePlan } from '../../../src/engine/plan.ts';
import type { ScriptAction } from '../../../src/engine/step.ts';
import { awaitUnmounted, detachVolumes } from '../../../src/phases/remove/volumes.ts';
import { going } from './going.ts';

/** Runs a script as a step is run, with a kubectl whose first call fails: its exit code, and the verbs that kubectl was given. */
function withOneError(script: string): [number | null, string[]] {
  const cwd = mkdtempSync(join(tmpdir(), 'slipway-unanswered-'));
  const kubectl = 'kubectl() { echo "$1" >&3; [ -e failed ] || { : >failed; return 1; }; }';
  const text = `exec 3>&1 >/dev/null\nset -e\n${kubectl}\n${script.replaceAll(KUBECTL, 'kubectl')}`;
  const { status, stdout } = spawnSync('sh', ['-c', text], { cwd, encoding: 'utf8' });
  rmSync(cwd, { recursive: true });
  return [status, stdout.trim().split('\n')];
}

describe('a question that the API does not answer', () => {
  test.each(['drain', 'uncordon'])('fails the %s of an upgrade, and nothing is done on a guess', (what) => {
    const context = going('1.35.4', '1.36.3');
    const step = makePlan(upgrade, context, context.states).steps.find(({ id }) => id === `cp-1/drain-nodes/${what}-w-1`)!;
    expect(withOneError((step.action as ScriptAction).script)).toEqual([1, ['get']]);
  });

  test('does not say that a node has no volumes', () => {
    expect(withOneError(detachVolumes('w-1'))).toEqual([1, ['get']]);
    expect(withOneError(awaitUnmounted('w-1'))).toEqual([0, ['get', 'get']]);
  });
});
