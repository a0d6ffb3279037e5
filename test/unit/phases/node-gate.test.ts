import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { execa } from 'execa';
import { apply } from '../../../playbooks/apply.ts';
import { makePlan } from '../../../src/engine/plan.ts';
import { KEPT, OPT } from '../../../src/engine/state.ts';
import { contextOf } from './context.ts';
import { installed } from './installed.ts';

/** What the API says of the node: whether it is ready, and its pods. */
interface Api {
  node?: boolean;
  pods?: Record<string, boolean>;
  /** When its kubelet told of it last; it was restarted at noon. */
  told?: string;
}

const ready = (is: boolean): string => (is ? 'well' : 'ill');

describe('the gate of a node', () => {
  let directory: string;
  beforeEach(async () => {
    directory = await mkdtemp(join(tmpdir(), 'slipway-gate-'));
    await Promise.all(['kept', 'bin'].map((name) => mkdir(join(directory, name))));
    await stub(
      'systemctl',
      `case "$*" in *ExecMainStartTimestamp*) echo 'Thu 2026-12-17 12:00:00 UTC' ;; *) printf 'Job=0\\nActiveState=active\\n' ;; esac`,
    );
    // What units answer on their ports.
    await stub('timeout', 'echo HTTP 200');
    await stub('sleep', ':');
    await stub('journalctl', ':');
    // The clock runs so fast that every second look is the last.
    await stub('cut', `echo x >>${directory}/looks; wc -l <${directory}/looks | sed 's/$/00/'`);
    await stub('kubectl', `case "$*" in *'get node w-1 '*) cat ${directory}/node ;; *spec.nodeName=w-1*) cat ${directory}/pods ;; esac`);
  });
  afterEach(() => rm(directory, { recursive: true }));

  const stub = (name: string, text: string): Promise<void> =>
    writeFile(join(directory, 'bin', name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });

  async function says({ node = true, pods = {}, told = '2026-12-17T12:00:03Z' }: Api): Promise<void> {
    const lines = Object.entries(pods).map(([name, is]) => `${ready(is)} pod ${name} uid\n`);
    await writeFile(join(directory, 'node'), `${ready(node)} node\ntold ${told}\nsaid KubeletNotReady: "no network"\n`);
    await writeFile(join(directory, 'pods'), lines.join(''));
  }

  const { states } = installed(contextOf(''));
  const context = { ...contextOf('  components: { kubelet: { args: { v: 3 } } }'), states };
  const { action } = makePlan(apply, context, states).steps.find(({ id }) => id === 'w-1/ready/units')!;

  async function run(part: 'before' | 'condition'): Promise<{ exitCode?: number | undefined; stdout: string }> {
    if (action.kind !== 'wait') throw new Error('it is a wait');
    const script = action[part]!.replaceAll(KEPT, join(directory, 'kept')).replaceAll(
      new RegExp(`${OPT}/kubectl/[^/]+/kubectl`, 'g'),
      join(directory, 'bin/kubectl'),
    );
    const env = { PATH: `${join(directory, 'bin')}:/usr/bin:/bin` };
    return execa('dash', ['-c', script], { reject: false, env, extendEnv: false });
  }

  test.each<[string, Api, Api, string | undefined]>([
    ['all is as it was', { pods: { 'a/b': true } }, { pods: { 'a/b': true } }, undefined],
    [
      'the node is not ready any more',
      {},
      { node: false },
      'the node is no longer ready: kubelet.service reports KubeletNotReady: "no network"',
    ],
    [
      'its kubelet has not told of it since its restart',
      {},
      { told: '2026-12-17T11:59:59Z' },
      'kubelet.service is running, but has not reported the node status since it started',
    ],
    ['the node was not ready before either', { node: false }, { node: false, told: '2026-12-17T11:00:00Z' }, undefined],
    [
      'a pod is not ready any more',
      { pods: { 'a/b': true, 'a/c': true } },
      { pods: { 'a/b': false, 'a/c': true } },
      'the pod a/b is no longer ready',
    ],
    ['a pod is gone, and another is not ready yet', { pods: { 'a/b': true } }, { pods: { 'a/c': false } }, undefined],
    ['a pod was not ready before either', { pods: { 'a/b': false } }, { pods: { 'a/b': false } }, undefined],
  ])('is passed, or not: %s', async (_, before, after, complaint) => {
    await says(before);
    expect((await run('before')).exitCode).toBe(0);
    await says(after);
    const { exitCode, stdout } = await run('condition');
    expect([exitCode, stdout]).toEqual(complaint === undefined ? [0, ''] : [1, complaint]);
  });

  test('is not passed before a kubelet that has just started has looked at its pods', async () => {
    await says({ pods: { 'a/b': true }, told: '2026-12-17T12:00:30Z' });
    await run('before');
    await stub('date', '[ "$1" = -d ] && exec /bin/date "$@"; /bin/date -d 2026-12-17T12:00:31Z "$@"');
    expect(await run('condition')).toMatchObject({ exitCode: 1, stdout: 'kubelet.service is running, but has not admitted its pods yet' });
    await stub('journalctl', 'echo Finished populating initial desired state of world');
    expect(await run('condition')).toMatchObject({ exitCode: 0 });
  });

  test('fails for good at a pod that was ready, and that the kubelet has turned away', async () => {
    await says({ pods: { 'a/b': true } });
    await run('before');
    await stub('journalctl', 'echo Pod admission denied podUID=new; echo Pod admission denied podUID=uid operation=resize');
    expect(await run('condition')).toMatchObject({ exitCode: 0 });
    await stub('journalctl', 'echo Pod admission denied podUID=uid');
    expect(await run('condition')).toMatchObject({ exitCode: 99, stdout: expect.stringContaining('has rejected pods that were ready') });
  });

  test('is passed with a pod that waited for room to grow, of which an older kubelet says the same', async () => {
    await says({});
    await writeFile(join(directory, 'pods'), 'well resizing uid\nwell pod a/b uid\n');
    await run('before');
    await stub('journalctl', 'echo Pod admission denied podUID=uid');
    expect(await run('condition')).toMatchObject({ exitCode: 0 });
  });

  test('is not passed while the API does not answer', async () => {
    await says({});
    await run('before');
    await stub('kubectl', 'echo refused >&2; exit 1');
    expect(await run('condition')).toMatchObject({ exitCode: 1, stdout: 'the node cannot reach the API', stderr: 'refused' });
  });

  test('asks its units alone where the node could not ask the API before', async () => {
    await stub('kubectl', 'exit 1');
    await run('before');
    expect(await run('condition')).toMatchObject({ exitCode: 0 });
  });
});
