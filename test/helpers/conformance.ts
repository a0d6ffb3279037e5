import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { execa } from 'execa';
import { defaultCacheDirectory } from '../../src/artifacts/directories.ts';
import { compile } from '../../src/artifacts/go/build.ts';
import { recipeOf } from '../../src/artifacts/go/recipes.ts';
import { findToolchain } from '../../src/artifacts/go/toolchain.ts';
import { localArchitecture } from '../../src/artifacts/help.ts';
import type { TestLab } from './lab.ts';

/** Of upstream's conformance specs those that take seconds, and need no image but those that every node has: by a part of their names. */
export const QUICK_SPECS = [
  'api-machinery] Discovery',
  'AggregatedDiscovery',
  'FieldValidation',
  'Watchers should be able',
  'Watchers should receive events',
  'CustomResourceDefinition resources',
  'ValidatingAdmissionPolicy',
  'API priority and fairness',
  'server version',
  'Certificates API',
  'SubjectReview',
  'ServiceAccounts should run through the lifecycle',
  'ServiceAccounts should guarantee kube-root-ca.crt',
  'Secrets should patch a secret',
  'ConfigMap should run through a ConfigMap lifecycle',
  'Lease lease API',
  'Events API',
  'EndpointSliceMirroring',
  'Services should complete a service status lifecycle',
  'ServiceCIDR and IPAddress API',
  'DisruptionController should block an eviction',
  'should ensure that all pods are removed when a namespace is deleted',
  'validates that NodeSelector is respected',
];

export interface SpecResult {
  name: string;
  /** Undefined: it has passed. */
  failure: string | undefined;
}

/** As Ginkgo writes it with --json-report. */
interface SpecReport {
  ContainerHierarchyTexts: string[] | null;
  LeafNodeText: string;
  State: string;
  Failure?: { Message: string };
}

/** Runs them from this machine against the cluster of a lab, which has this version. */
export async function quickConformance(lab: TestLab, version: string): Promise<SpecResult[]> {
  const [kubeconfig, report] = [join(lab.directory, 'conformance.yaml'), join(lab.directory, 'conformance.json')];
  await writeFile(kubeconfig, (await lab.ok('kubeconfig')).stdout, { mode: 0o600 });
  const { all } = await execa(
    await upstreamTests(version),
    [
      `--kubeconfig=${kubeconfig}`,
      '--ginkgo.label-filter=Conformance',
      `--ginkgo.json-report=${report}`,
      ...QUICK_SPECS.map((part) => `--ginkgo.focus=${part}`),
    ],
    { reject: false, all: true, extendEnv: false },
  );
  if (!existsSync(report)) throw new Error(all);
  const [{ SpecReports: specs }] = JSON.parse(await readFile(report, 'utf8')) as [{ SpecReports: SpecReport[] }];
  // What has no name sets the others up.
  return specs
    .filter((spec) => spec.State !== 'skipped' && (spec.LeafNodeText !== '' || spec.Failure))
    .map((spec) => ({ name: [...(spec.ContainerHierarchyTexts ?? []), spec.LeafNodeText].join(' '), failure: spec.Failure?.Message }));
}

/** The path of e2e.test, which is built once. */
async function upstreamTests(version: string): Promise<string> {
  const program = join(defaultCacheDirectory(), 'conformance', version, 'e2e.test');
  if (existsSync(program)) return program;
  await mkdir(dirname(program), { recursive: true });
  const arch = localArchitecture()!;
  const directory = await mkdtemp(`${program}-`);
  const build = { ...recipeOf({ name: 'kubectl', version, arch }).go[0]!, packages: { e2e: 'k8s.io/kubernetes/test/e2e' } };
  try {
    const out = await compile(['test', '-c', '-vet=off'], build, { directory, arch, toolchain: await findToolchain(directory) });
    await rename(join(out, 'e2e.test'), program);
  } finally {
    await rm(directory, { recursive: true });
  }
  return program;
}
