import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from '@jest/globals';
import { apply } from '../../../playbooks/apply.ts';
import { MIRRORS_PROBE } from '../../../src/providers/runtime/containerd/containerd.ts';
import { makePlan } from '../../../src/engine/plan.ts';
import { contextOf } from './context.ts';
import { installed } from './installed.ts';

const CERTS = '/etc/containerd/certs.d';
const directory = mkdtempSync(join(tmpdir(), 'slipway-mirrors-'));
afterAll(() => rmSync(directory, { recursive: true }));

test('a mirror that leaves takes its directory along, unless files of others are in it', () => {
  const registries = ['a.example', 'b.example'];
  const mirrors = registries.map((registry) => ({ registry, endpoints: ['https://mirror.example'] }));
  const before = installed(contextOf(`  runtime: { registryMirrors: ${JSON.stringify(mirrors)} }`)).states;
  const found = registries.map((registry) => `${CERTS}/${registry}/hosts.toml`).join('\n');
  const states = { ...before, 'w-1': { ...before['w-1']!, probes: { ...before['w-1']!.probes, [MIRRORS_PROBE.name]: found } } };
  const { steps } = makePlan(apply, { ...installed(contextOf()).context, states }, states);
  const { script } = steps.find(({ id }) => id === 'w-1/containerd/former-mirrors')!.action as { script: string };

  for (const registry of registries) {
    mkdirSync(join(directory, registry));
    writeFileSync(join(directory, registry, 'hosts.toml'), '');
  }
  writeFileSync(join(directory, 'a.example/ca.crt'), '');
  execFileSync('sh', ['-ec', script.replaceAll(CERTS, directory)]);
  expect(readdirSync(directory, { recursive: true })).toEqual(['a.example', 'a.example/ca.crt']);
});
