import { mkdir, readFile, rename, stat, writeFile } from 'node:fs/promises';
import { availableParallelism, totalmem } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { writeStream } from '../files.ts';
import { ociArchive } from '../oci.ts';
import { architectureOf } from '../platform.ts';
import { bytesOf, bytesOfFile } from '../tar.ts';
import type { Architecture, Artifact } from '../types.ts';
import { goModFor, goVersionOf, satisfies } from './go-mod.ts';
import type { CBuild, GoBuild, ImageRecipe } from './recipes.ts';
import { compilerFor, goTooOld, run, type Toolchain } from './toolchain.ts';

/** The working directory and tools of one build. */
export interface Bench {
  /** An empty directory. */
  directory: string;
  arch: Architecture;
  toolchain: Toolchain;
  signal?: AbortSignal | undefined;
  /** Called with the number of packages compiled so far. */
  onCompiled?: ((packages: number) => void) | undefined;
}

/** Builds the binaries, and returns their paths by file name. Throws like `run`. */
export async function buildGo(build: GoBuild, bench: Bench): Promise<Record<string, string>> {
  const out = await compile(['build'], build, bench);
  const outputs: Record<string, string> = {};
  for (const [file, path] of Object.entries(build.packages)) {
    outputs[file] = join(bench.directory, file);
    await rename(join(out, outputName(path)), outputs[file]);
  }
  return outputs;
}

/** Runs a `go` command that compiles packages into binaries, and returns the output directory. Throws like `run`. */
export async function compile(command: readonly string[], build: GoBuild, bench: Bench): Promise<string> {
  const module = await downloadModule(build, bench);
  await writeFile(join(bench.directory, 'go.mod'), goModFor(build, await readFile(module.GoMod, 'utf8')));
  const out = join(bench.directory, 'out');
  await mkdir(out);
  const link = build.cgo === 'static' ? ['-linkmode external', '-extldflags -static'] : [];
  const ldflags = ['-s', '-w', ...link, ...Object.entries(build.variables).map(([name, value]) => `-X ${name}=${value}`)].join(' ');
  let compiled = 0;
  await run({
    program: 'go',
    args: [
      ...command,
      '-v',
      '-mod=mod',
      '-trimpath',
      '-buildvcs=false',
      // Skip generating the debug information that the linker would strip.
      '-gcflags=all=-dwarf=false',
      '-tags',
      build.tags.join(','),
      '-ldflags',
      ldflags,
      '-o',
      `${out}/`,
      ...Object.values(build.packages),
    ],
    cwd: bench.directory,
    env: {
      ...bench.toolchain.env,
      ...gcSettings(),
      GOARCH: bench.arch,
      ...(build.os ? { GOOS: build.os } : {}),
      CGO_ENABLED: build.cgo === 'static' ? '1' : '0',
      ...(build.cgo === 'static' ? { CC: compilerFor(bench.arch, bench.toolchain) } : {}),
    },
    signal: bench.signal,
    onErrorLine: (line) => void (isPackage(line) && bench.onCompiled?.(++compiled)),
  });
  return out;
}

/** Lets the compilers, one per CPU, use half of the machine's memory before collecting garbage aggressively: https://go.dev/doc/gc-guide */
function gcSettings(): Record<string, string> {
  const bytes = Math.floor(totalmem() / 2 / availableParallelism());
  // Linking kube-apiserver needs about 3 GiB, so with a lower limit the linker would spend its time collecting garbage.
  return bytes < 3 * 2 ** 30 ? {} : { GOGC: '400', GOMEMLIMIT: String(bytes) };
}

/** Compiles and links with the flags of upstream's build/pause/Makefile; returns the path of the binary. */
export async function buildC(build: CBuild, bench: Bench): Promise<string> {
  const module = await downloadModule(build, bench);
  const output = join(bench.directory, build.output);
  const defines = Object.entries(build.defines).map(([name, value]) => `-D${name}=${value}`);
  await run({
    program: compilerFor(bench.arch, bench.toolchain),
    // The linker's build-id would carry the path of the temporary object file; -s drops the symbol table that names the source.
    args: [
      '-Os',
      '-Wall',
      '-static',
      '-s',
      '-Wl,--build-id=none',
      `-ffile-prefix-map=${module.Dir}=.`,
      ...defines,
      '-o',
      output,
      join(module.Dir, build.path),
    ],
    cwd: bench.directory,
    env: bench.toolchain.env,
    signal: bench.signal,
  });
  return output;
}

/** Writes the OCI archive next to the binary and returns its path. */
export async function writeImage(recipe: ImageRecipe, artifact: Artifact, binary: string): Promise<string> {
  const directories = Object.entries(recipe.directories ?? {}).map(([name, mode]) => ({ name: `${name}/`, mode }));
  const archive = await ociArchive({
    reference: recipe.reference,
    arch: architectureOf(artifact),
    user: recipe.user,
    entrypoint: [`/${recipe.binary}`],
    exposedPorts: recipe.exposedPorts,
    root: [
      ...directories,
      { name: 'etc/', mode: 0o755 },
      {
        name: 'etc/passwd',
        mode: 0o644,
        content: bytesOf(
          'root:x:0:0:root:/:/sbin/nologin\nnobody:x:65534:65534:nobody:/:/sbin/nologin\nnonroot:x:65532:65532:nonroot:/:/sbin/nologin\n',
        ),
      },
      { name: 'etc/group', mode: 0o644, content: bytesOf('root:x:0:\nnobody:x:65534:\nnonroot:x:65532:\n') },
      { name: recipe.binary, mode: 0o755, content: bytesOfFile(binary, (await stat(binary)).size) },
    ],
  });
  const path = join(dirname(binary), 'image.tar');
  await pipeline(Readable.from(archive.read()), await writeStream(path));
  return path;
}

/** Gets the module into Go's own module cache, checked against the checksum database. */
async function downloadModule(
  { module, version }: Pick<GoBuild, 'module' | 'version'>,
  bench: Bench,
): Promise<{ GoMod: string; Dir: string }> {
  const { stdout } = await run({
    program: 'go',
    args: ['mod', 'download', '-json', `${module}@${version}`],
    cwd: bench.directory,
    env: bench.toolchain.env,
    signal: bench.signal,
  });
  const downloaded = JSON.parse(stdout) as { GoMod: string; Dir: string };
  const needed = goVersionOf(await readFile(downloaded.GoMod, 'utf8'));
  if (!satisfies(bench.toolchain.version, needed)) throw goTooOld(needed, bench.toolchain.version);
  return downloaded;
}

/** The name that `go build` gives a command: the last element of its path, without a major version. */
function outputName(path: string): string {
  return basename(path.replace(/\/v\d+$/, ''));
}

/** `go build -v` names each package it compiles on a line of its own. */
function isPackage(line: string): boolean {
  return /^[\w.~/-]+$/.test(line);
}
