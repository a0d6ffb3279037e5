import { expect, test } from '@jest/globals';
import { apply } from '../../../playbooks/apply.ts';
import { imageArtifact } from '../../../src/artifacts/addon-artifacts.ts';
import type { LockedArtifact } from '../../../src/artifacts/types.ts';
import { artifactsOf } from '../../../src/components/declare.ts';
import { isNode } from '../../../src/components/topology.ts';
import { parseImage } from '../../../src/config/references.ts';
import { makePlan } from '../../../src/engine/plan.ts';
import { imageNames, removeFormerArchives } from '../../../src/phases/bundled-images.ts';
import type { Context } from '../../../src/phases/context/context.ts';
import { artifactsToFetch } from '../../../src/phases/fetch-artifacts.ts';
import { helmSteps } from '../../../src/phases/helm.ts';
import { contextOf, stuck } from './context.ts';
import { digest, installed } from './installed.ts';

function bundled(source: string): LockedArtifact {
  const { files, ...artifact } = imageArtifact(parseImage(source)!, 'amd64');
  return { ...artifact, source, files: { [files[0]!]: digest('5') } };
}

const [one, two] = [bundled('example.com/web:1'), bundled('example.com/web:2')];
const fromBundle = (...packages: LockedArtifact[]): Context => ({ ...contextOf(), packages });

test('every node gets and imports the images of a bundle', () => {
  const context = fromBundle(one);
  const { steps } = makePlan(apply, context, {});
  const imports = steps.filter(({ summary }) => summary === 'import and pin the image example.com/web:1');
  expect(imports.map(({ host }) => host).sort()).toEqual(
    context.cluster.hosts
      .filter(isNode)
      .map(({ name }) => name)
      .sort(),
  );
  expect(artifactsToFetch(context)).toContainEqual(imageArtifact(parseImage(one.source)!, 'amd64'));
  expect(stuck(steps)).toEqual([]);
});

test('two versions of an image stay pinned side by side', () => {
  expect(imageNames(fromBundle(one, two), two.name, two.version).inUse).toContain(one.source);
});

test('the archive of an image is removed when another bundle lacks it, but not when the bundle is gone', () => {
  const { context } = installed(fromBundle(one));
  const removals = (packages: LockedArtifact[]): unknown[] =>
    removeFormerArchives({ ...context, packages }, context.cluster.hosts.find(isNode)!).map(({ action }) => action);
  expect([removals([one]), removals([])]).toEqual([[], []]);
  expect(removals([two])).toEqual([{ kind: 'script', script: `rm -rf /opt/slipway/${one.name}/1` }]);
});

test('only a cluster with charts needs helm, and only on its control planes', () => {
  const [plain, withChart] = [contextOf(), contextOf('  addons: { charts: [{ name: shop, chart: shop }] }')];
  const needsHelm = (context: Context): boolean => artifactsOf(context, 'amd64').some(({ name }) => name === 'helm');
  expect([needsHelm(plain), helmSteps(plain), needsHelm(withChart)]).toEqual([false, [], true]);
  const controlPlanes = withChart.cluster.hosts.filter(({ roles }) => roles.includes('control-plane')).map(({ name }) => name);
  expect([...new Set(helmSteps(withChart).map(({ host }) => host))]).toEqual(controlPlanes);
});
