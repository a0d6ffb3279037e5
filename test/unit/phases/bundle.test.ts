import { describe, expect, test } from '@jest/globals';
import { apply } from '../../../playbooks/apply.ts';
import { repair } from '../../../playbooks/repair.ts';
import { contentDigest } from '../../../src/artifacts/digest.ts';
import type { LockedArtifact } from '../../../src/artifacts/types.ts';
import { makePlan } from '../../../src/engine/plan.ts';
import { emptyState, type HostState } from '../../../src/engine/state.ts';
import type { Step } from '../../../src/engine/step.ts';
import type { Context } from '../../../src/phases/context/context.ts';
import { artifactsToFetch, type FetchParameters } from '../../../src/phases/fetch-artifacts.ts';
import { checkBundle } from '../../../src/checks/guards/bundle.ts';
import type { OpenCluster } from '../../../src/verbs/open/cluster.ts';
import { contextOf, statesAfter } from './context.ts';
import { installed } from './installed.ts';

const packages: LockedArtifact = {
  name: 'packages-debian-12',
  version: '2.6.12-1-deb12u4-0a1b2c3d',
  arch: 'amd64',
  source: 'apt:http://deb.debian.org/debian bookworm main',
  files: { 'haproxy.deb': 'a'.repeat(64), 'liblua5.3-0.deb': 'b'.repeat(64) },
};

const planOf = (context: Context, states: Record<string, HostState> = {}) => makePlan(apply, { ...context, states }, states).steps;
const installations = (steps: readonly Step[]) =>
  steps.filter(({ action }) => action.kind === 'package' && action.names.includes('haproxy'));
const fetched = (steps: readonly Step[]) =>
  steps.flatMap(({ action }) =>
    action.kind === 'local' && action.task === 'fetch' ? (action.parameters as FetchParameters).artifacts : [],
  );

describe('packages of a bundle', () => {
  test('are sent to the hosts of their system and installed from there', () => {
    const steps = planOf({ ...contextOf(), packages: [packages] });
    const installing = installations(steps);
    expect(installing).toHaveLength(3);
    for (const { host, needs, action, summary: words } of installing) {
      expect(words).toBe('install the package haproxy from the bundle');
      expect(needs).toEqual([`${host}/deliver-artifacts/packages-debian-12`]);
      expect(action).toMatchObject({
        install: expect.stringContaining('DIRECTORY=/opt/slipway/packages-debian-12/2.6.12-1-deb12u4-0a1b2c3d\n'),
      });
      expect(action).not.toMatchObject({ install: expect.stringContaining('apt-get') });
    }
    expect(steps.filter(({ action }) => action.kind === 'artefact' && action.name === packages.name)).toHaveLength(3);
    expect(fetched(steps).filter(({ name }) => name === packages.name)).toEqual([
      { name: packages.name, version: packages.version, arch: 'amd64', files: ['haproxy.deb', 'liblua5.3-0.deb'] },
    ]);
  });

  test.each<[string, LockedArtifact[]]>([
    ['another release', [{ ...packages, name: 'packages-debian-11' }]],
    ['another processor', [{ ...packages, arch: 'arm64' }]],
    ['something else', [{ ...packages, files: { 'socat.deb': 'a'.repeat(64) } }]],
    ['nothing', []],
  ])('are left to the host’s own package manager when the bundle has %s', (_, found) => {
    for (const { action } of installations(planOf({ ...contextOf(), packages: found })))
      expect(action).toMatchObject({ install: expect.stringMatching(/^APT='apt-get .*\$APT .* install/ms) });
  });

  test('come with a repair of a host that has lost what it had from its own package manager', () => {
    const { context, states } = installed(contextOf());
    const lost = { ...states, 'w-1': { ...states['w-1']!, commands: states['w-1']!.commands.filter((name) => name !== 'haproxy') } };
    const { steps } = makePlan(repair, { ...context, packages: [packages], states: lost }, lost);
    expect(
      steps
        .map(({ id }) => id)
        .filter((id) => id.includes('/deliver-artifacts/'))
        .sort(),
    ).toEqual(['w-1/deliver-artifacts/package-haproxy', 'w-1/deliver-artifacts/packages-debian-12']);
    expect(fetched(steps).map(({ name }) => name)).toEqual([packages.name]);
  });

  test('are warned of where it lacks one, and where it is gone', async () => {
    const { context, states } = installed(contextOf());
    const lost = { ...states, 'w-1': { ...states['w-1']!, commands: states['w-1']!.commands.filter((name) => name !== 'haproxy') } };
    const warnings = async (found: LockedArtifact[]): Promise<string[]> => {
      const said: string[] = [];
      const open = { bundle: { path: 'a.bundle' }, emit: ({ message }: { message: string }) => said.push(message) };
      const artifacts = { ...lost['w-1'].artifacts, [`${packages.name}/${packages.version}`]: contentDigest(found[0]?.files ?? {}) };
      await checkBundle(
        { ...context, packages: found, states: { ...lost, 'w-1': { ...lost['w-1'], artifacts } } },
        open as unknown as OpenCluster,
      );
      return said;
    };
    const warning = [expect.stringContaining('no haproxy for the operating system of w-1 in a.bundle')];
    expect(await warnings([packages])).toEqual([]);
    expect(await warnings([{ ...packages, files: { 'socat.deb': 'a'.repeat(64) } }])).toEqual(warning);
    expect(await warnings([])).toEqual(warning);
  });

  test('and binaries that only a pending change needs are not asked for by a repair', () => {
    const { states } = installed(contextOf());
    const pending = { ...installed(contextOf('  addons: { metricsServer: true }')).context, states };
    expect(artifactsToFetch(pending).map(({ name }) => name)).toEqual(['image-metrics-server']);
    expect(artifactsToFetch({ ...pending, intent: { verb: 'repair' } })).toEqual([]);
    const lost = { ...states, 'w-1': { ...states['w-1']!, artifacts: {} } };
    expect(artifactsToFetch({ ...pending, states: lost, intent: { verb: 'repair' } }).map(({ name }) => name)).toContain('kubelet');
  });

  test('are not sent again once they are installed', () => {
    const context = { ...contextOf(), packages: [packages] };
    const empty = Object.fromEntries(context.cluster.hosts.map(({ name }) => [name, emptyState]));
    const steps = planOf(context, statesAfter(planOf(context), empty));
    expect(installations(steps)).toEqual([]);
    expect(fetched(steps).filter(({ name }) => name === packages.name)).toEqual([]);
    expect(steps.filter(({ action }) => action.kind === 'artefact' && action.name === packages.name)).toEqual([]);
  });
});
