import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from '@jest/globals';
import { parse } from 'yaml';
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

const writtenWith = (args: string) => contentsOf('w-1', { spec: `  components: { kubelet: { args: { ${args} } } }` });
const configWith = (args: string) => parse(writtenWith(args)['/var/lib/kubelet/config.yaml']!) as Record<string, unknown>;

test('a kubelet evicts pods as it does by default, and for no longer', () => {
  expect(Object.keys(configWith('')).filter((key) => key.startsWith('eviction'))).toEqual([]);
});

const directory = mkdtempSync(join(tmpdir(), 'slipway-kubelet-'));
afterAll(() => rmSync(directory, { recursive: true }));

test.each([
  ['cpu', 'none', 'static'],
  ['memory', 'None', 'Static'],
])(
  'the checkpoint of the %s manager goes when a flag changes its policy or the machine is another, and only then',
  (manager, usual, other) => {
    const checkpoint = join(directory, `${manager}_manager_state`);
    const survives = (policyName: string, args: string): boolean => {
      writeFileSync(checkpoint, JSON.stringify({ policyName }));
      const unit = writtenWith(args)['/etc/systemd/system/kubelet.service']!;
      for (const [, word] of unit.matchAll(/^ExecStartPre=\/bin\/sh -c (".*_manager_state.*")$/gm))
        execFileSync('sh', ['-c', (JSON.parse(word!) as string).replaceAll('$$', '$').replaceAll('/var/lib/kubelet', directory)]);
      return existsSync(checkpoint);
    };
    const flag = `${manager}-manager-policy: ${other}`;
    expect(survives(usual, flag)).toBe(false);
    expect(survives(other, flag)).toBe(true);
    writeFileSync(`${checkpoint}.by-flag`, 'of another machine');
    expect(survives(other, flag)).toBe(false);
    expect(survives(other, '')).toBe(false);
    // Of a drop-in.
    expect(survives(other, '')).toBe(true);
  },
);

test.each([
  ['serialize-image-pulls: true', 'maxParallelImagePulls', undefined],
  ['serialize-image-pulls: false', 'maxParallelImagePulls', 4],
  ['image-gc-high-threshold: 70', 'imageGCLowThresholdPercent', 65],
  ['image-gc-high-threshold: 90', 'imageGCLowThresholdPercent', 75],
  ['image-gc-low-threshold: 80', 'imageGCHighThresholdPercent', 85],
  ['image-gc-low-threshold: 50', 'imageGCHighThresholdPercent', 80],
  ['feature-gates: GracefulNodeShutdown=false', 'shutdownGracePeriod', undefined],
  ['feature-gates: GracefulNodeShutdownBasedOnPodPriority=false', 'shutdownGracePeriod', '60s'],
])('a kubelet can start with %s: %s is %s', (args, key, value) => {
  expect(configWith(args)[key]).toBe(value);
});
