import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { sha256Of } from '../../base/digest.ts';
import { architectureOf } from '../platform.ts';
import { progressClock } from '../progress.ts';
import type { FetchOptions, Source, Wanted } from '../source.ts';
import type { Architecture, Artifact } from '../types.ts';
import { buildC, buildGo, writeImage, type Bench } from './build.ts';
import { recipeOf, type GoBuild, type Recipe } from './recipes.ts';
import { atLeast, compilerFor, compilerVersion, findToolchain, requireStaticLibraries, type Toolchain } from './toolchain.ts';

/**
 * Builds artifacts from Go modules, which Go checks against its checksum database. Needs Go, and gcc with static libraries for runc,
 * flannel and pause.
 */
export function goSource(environment: NodeJS.ProcessEnv = process.env): Source {
  let found: Promise<Toolchain> | undefined;
  const toolchain = (): Promise<Toolchain> => (found ??= findToolchain('/', environment));
  return {
    async identify({ artifact }) {
      const recipe = recipeOf(artifact);
      return { source: await sourceOf(artifact, recipe, await toolchain()), recipe: sha256Of(JSON.stringify(recipe)) };
    },
    async fetch(wanted, options) {
      await build(wanted, await toolchain(), options);
    },
  };
}

/** Binaries of one module with the same flags: one `go build`, which compiles what they share once and links in parallel. */
interface Group {
  arch: Architecture;
  build: GoBuild;
  artifacts: readonly Artifact[];
}

async function build(wanted: readonly Wanted[], toolchain: Toolchain, options: FetchOptions): Promise<void> {
  const orders = wanted.map(({ artifact }) => ({ artifact, recipe: recipeOf(artifact) }));
  const sources = new Map<Artifact, string>();
  for (const { artifact, recipe } of orders) sources.set(artifact, await sourceOf(artifact, recipe, toolchain));
  const clock = progressClock(options, (artifact) => sources.get(artifact)!);

  // Report missing tools now, rather than after ten minutes of compiling.
  for (const { artifact, recipe } of orders) await requireCompiler(artifact, recipe, { toolchain, options });

  const built = new Map<Artifact, Record<string, string>>(orders.map(({ artifact }) => [artifact, {}]));
  const deliverComplete = async (among: readonly Artifact[]): Promise<void> => {
    for (const { artifact, recipe } of orders) {
      const outputs = built.get(artifact)!;
      const needed = [...recipe.go.flatMap(({ packages }) => Object.keys(packages)), ...(recipe.c ? [recipe.c.output] : [])];
      if (!among.includes(artifact) || !needed.every((name) => outputs[name])) continue;
      const files = recipe.image
        ? { [artifact.files[0]!]: await writeImage(recipe.image, artifact, outputs[recipe.image.binary]!) }
        : outputs;
      await options.deliver({ artifact, source: sources.get(artifact)!, files });
      clock.finished(artifact);
    }
  };
  const benchAt = async (name: string, arch: Architecture): Promise<Bench> => {
    const directory = join(options.directory, `${name}-${arch}`);
    await mkdir(directory);
    return { directory, arch, toolchain, signal: options.signal };
  };

  for (const { artifact, recipe } of orders) {
    if (!recipe.c) continue;
    clock.started(artifact);
    built.get(artifact)![recipe.c.output] = await buildC(recipe.c, await benchAt(artifact.name, architectureOf(artifact)));
    await deliverComplete([artifact]);
  }
  for (const [index, group] of groupsOf(orders).entries()) {
    group.artifacts.forEach(clock.started);
    const owner = (file: string): Artifact => group.artifacts.find(({ name, files }) => files.includes(file) || name.startsWith('image-'))!;
    const outputs = await buildGo(group.build, {
      ...(await benchAt(String(index), group.arch)),
      toolchain: atLeast(toolchain, group.build.go),
      onCompiled: (packages) => clock.working(group.artifacts[0]!, { detail: `${packages} packages compiled` }),
    });
    for (const [file, path] of Object.entries(outputs)) built.get(owner(file))![file] = path;
    await deliverComplete(group.artifacts);
  }
}

function groupsOf(orders: readonly { artifact: Artifact; recipe: Recipe }[]): Group[] {
  const groups = new Map<string, Group>();
  for (const { artifact, recipe } of orders)
    for (const build of recipe.go) {
      const key = JSON.stringify([artifact.arch, { ...build, packages: {} }]);
      const { build: before, artifacts = [] } = groups.get(key) ?? {};
      groups.set(key, {
        arch: architectureOf(artifact),
        build: { ...build, packages: { ...before?.packages, ...build.packages } },
        artifacts: [...artifacts, artifact],
      });
    }
  return [...groups.values()];
}

async function requireCompiler(
  artifact: Artifact,
  recipe: Recipe,
  { toolchain, options }: { toolchain: Toolchain; options: FetchOptions },
): Promise<void> {
  const static_ = recipe.go.filter(({ cgo }) => cgo === 'static');
  if (static_.length === 0 && !recipe.c) return;
  const libraries = static_.flatMap((build) => build.libraries);
  await requireStaticLibraries(compilerFor(architectureOf(artifact), toolchain), libraries, {
    cwd: options.directory,
    env: toolchain.env,
    signal: options.signal,
  });
}

/** Describes the source, including every tool that can affect the output. */
async function sourceOf(artifact: Artifact, recipe: Recipe, toolchain: Toolchain): Promise<string> {
  const { module, version } = recipe.c ?? recipe.go[0]!;
  const usesC = recipe.c !== undefined || recipe.go.some(({ cgo }) => cgo === 'static');
  const tools = [
    ...(recipe.c ? [] : [atLeast(toolchain, recipe.go[0]!.go).version]),
    ...(usesC ? [await compilerVersion(compilerFor(architectureOf(artifact), toolchain), toolchain.env)] : []),
  ];
  return `go:${module}@${version} (${tools.join(', ')})`;
}
