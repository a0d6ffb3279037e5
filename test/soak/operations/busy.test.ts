import { appendFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { pinnedImageTag } from '../../../src/artifacts/catalog.ts';
import { testLab, type TestLab } from '../../helpers/lab.ts';
import { withPolicy } from '../../helpers/policy.ts';

const MAX_PODS = 10;

describe('a cluster that has been in use', () => {
  let lab: TestLab;
  const run = (name: string, metadata = {}): Promise<string> =>
    lab.kubectl(
      `run ${name} --image=${pinnedImageTag('image-pause')} --overrides='${JSON.stringify({ metadata, spec: { nodeName: 'w-1' } })}'`,
    );

  beforeAll(async () => {
    lab = await testLab('busy', { hosts: 4, controlPlanes: 3 });
    await appendFile(join(lab.directory, 'cluster.yaml'), `  components: { kubelet: { args: { max-pods: '${MAX_PODS}' } } }\n`);
    await lab.ok('apply', '--yes');
  });
  afterAll(() => lab.down());

  test('has the policy named that refuses the pods of verify, whichever control plane has tried last', async () => {
    const policy = { resource: 'pods', admits: "!object.metadata.name.startsWith('echo-')", refuses: 'run echo-0 --image=none' };
    await withPolicy(lab, policy, async () => {
      const { exitCode, stdout } = await lab.slipway('verify');
      expect([exitCode, stdout]).toEqual([1, expect.stringContaining('slipway.dev/verify')]);
    });
  });

  test('is not broken because a node is full', async () => {
    for (let n = 0; n < MAX_PODS; n++) await run(`filler-${n}`);
    expect((await lab.ok('verify')).stdout).toContain('the node is at its pod limit');
    await lab.kubectl('delete pods --all --now');
  });

  test('has the finalizer named that keeps a pod from leaving its node, and --force goes on', async () => {
    await run('kept', { finalizers: ['example.com/gone'] });
    await lab.kubectl('wait --for=condition=Ready pod/kept --timeout=60s');
    await lab.kubectl('delete pod kept --wait=false --grace-period=1');
    await lab.kubectl('wait --for=jsonpath={.status.phase}=Succeeded pod/kept --timeout=60s');
    const { exitCode, stderr } = await lab.slipway('remove', 'w-1', '--yes', '--timeout', '10');
    expect([exitCode, stderr]).toEqual([
      1,
      expect.stringContaining('default/kept has terminated, but is held by its finalizers: example.com/gone'),
    ]);
    await lab.ok('remove', 'w-1', '--yes', '--force');
  });
});
