import { expect, test } from '@jest/globals';
import { contentsOf } from './written.ts';

test.each([
  ['1.36.3', true, ['--containerd=']],
  ['1.37.2', true, ['PodAndContainerStatsFromCRI']],
  ['1.36.3', false, []],
  ['1.37.2', false, []],
])('kubelet %s, beside another containerd: %s, gets the figures of pods by %j', (kubelet, containerdBeside, ways) => {
  const written = contentsOf('w-1', { versions: { kubelet }, facts: (facts) => ({ ...facts, containerdBeside }) });
  const started = written['/etc/systemd/system/kubelet.service']! + written['/var/lib/kubelet/config.yaml']!;
  expect(['--containerd=', 'PodAndContainerStatsFromCRI'].filter((way) => started.includes(way))).toEqual(ways);
});
