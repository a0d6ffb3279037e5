import * as z from 'zod';
import { sh } from '../../base/quote.ts';
import { KUBECTL } from '../../components/topology.ts';
import { KubeError } from '../../kube/errors.ts';
import type { ReleaseTools } from './host-helm.ts';
import type { RenderedObject } from './objects.ts';

/**
 * Helm applies a chart's crds/ only when it installs the chart, so an upgraded operator would find the definitions of its first version. They are applied
 * here under Helm's own field manager, which also removes the fields that a new version dropped.
 */
export async function upgradeCrds({ kube, runner, signal }: ReleaseTools, crds: readonly RenderedObject[]): Promise<void> {
  await kube.apply(crds, z.object({}), { fieldManager: 'helm', force: true });
  const names = crds.filter(({ kind }) => kind === 'CustomResourceDefinition').map(({ metadata }) => `crd/${metadata.name}`);
  if (names.length === 0) return;
  const wait = sh`wait --for=condition=Established --timeout=60s ${names}`;
  const { code, stderr } = await runner.run(`${KUBECTL} ${wait}`, { timeoutMs: 90_000 + 1000 * names.length, signal });
  if (code !== 0) throw new KubeError('establish the CustomResourceDefinitions of a chart', { host: runner.host, stderr });
}
