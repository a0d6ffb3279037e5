import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, readdir, rename, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { sha256Of } from '../base/digest.ts';
import { codeOf, SlipwayError, bug } from '../base/errors.ts';
import { packageFile, packagesName, plain } from './package-names.ts';
import { progressClock } from './progress.ts';
import type { Source } from './source.ts';
import type { Architecture, Artifact } from './types.ts';

export interface PackagesRequest {
  /** `debian-12`. */
  system: string;
  arch: Architecture;
  /** What the hosts need, by the distribution's names. */
  names: readonly string[];
  /** One-line apt sources for that release. */
  sources: readonly string[];
  /** apt settings, such as a proxy. */
  options: readonly string[];
  signal?: AbortSignal | undefined;
}

export interface Packages {
  artifact: Artifact;
  source: Source;
  /** Removes apt's temporary directory. */
  close(): Promise<void>;
}

interface Deb {
  name: string;
  version: string;
  /** The line that apt prints, which identifies the exact file. */
  line: string;
}

/** Packages that every usable host has: the essential ones, and those that Slipway cannot get this far without. */
const PRESENT = ['?essential', 'apt', 'systemd'];

/**
 * Runs apt in a private directory to resolve the current versions of these packages and of their dependencies, except those that every host
 * has. apt verifies the repository's signatures. Throws ARTIFACT_TOOL_MISSING, PACKAGES_UNAVAILABLE (failed).
 */
export async function openPackages(request: PackagesRequest): Promise<Packages> {
  const { system, arch, names, sources } = request;
  const root = await mkdtemp(join(tmpdir(), 'slipway-apt-'));
  const close = (): Promise<void> => rm(root, { recursive: true, force: true });
  try {
    for (const directory of ['lists/partial', 'cache/archives/partial']) await mkdir(join(root, directory), { recursive: true });
    await writeFile(join(root, 'status'), '');
    await writeFile(join(root, 'sources.list'), `${sources.map(withKeyring).join('\n')}\n`);
    // Use a file, because a proxy URL may contain a password and every local user can read command-line arguments.
    await writeFile(join(root, 'apt.conf'), ['Acquire::Retries "3"', ...request.options].map((option) => `${option};\n`).join(''));
    const apt = aptIn(root, request);
    await apt(['update']);
    const closure = async (wanted: readonly string[]): Promise<Deb[]> =>
      debsIn(await apt(['--no-install-recommends', '--print-uris', 'install', ...wanted]));
    const present = new Set((await closure(PRESENT)).map(({ name }) => name));
    const debs = (await closure(names)).filter(({ name }) => names.includes(name) || !present.has(name));
    const first = debs.find(({ name }) => name === names[0]);
    if (!first) throw bug(`apt has nothing to install for ${names.join(', ')}`);
    const content = sha256Of(debs.map(({ line }) => line).join('\n'));
    const artifact: Artifact = {
      name: packagesName(system),
      // Each set of packages gets a unique version, so that a newer set does not look like a modified locked one.
      version: `${plain(first.version)}-${content.slice(0, 8)}`,
      arch,
      files: debs.map(({ name }) => packageFile(name)).sort(),
    };
    return { artifact, close, source: downloads(apt, { debs, recipe: `apt ${content}`, from: sources[0] ?? '' }) };
  } catch (error) {
    await close();
    throw error;
  }
}

type Apt = (args: readonly string[], cwd?: string) => Promise<string>;

function downloads(apt: Apt, { debs, recipe, from }: { debs: readonly Deb[]; recipe: string; from: string }): Source {
  // Avoid apt's NAME=VERSION notation: `passwd=...` would be redacted as a secret.
  const list = debs.map(({ name, version }) => `${name} ${version}`).toSorted();
  const source = `apt:${from.replace(/^deb\s+/, '').replace(/\/\/[^/@\s]*@/, '//')} (${list.join(', ')})`;
  return {
    identify: async () => ({ source, recipe }),
    async fetch(wanted, options) {
      const clock = progressClock(options, () => source);
      for (const { artifact } of wanted) {
        clock.started(artifact);
        const place = join(options.directory, artifact.name);
        await mkdir(place);
        await apt(['download', ...debs.map(({ name, version }) => `${name}=${version}`)], place);
        const files: Record<string, string> = {};
        for (const file of await readdir(place)) {
          const name = packageFile(file.slice(0, file.indexOf('_')));
          files[name] = join(place, name);
          await rename(join(place, file), files[name]);
        }
        await options.deliver({ artifact, source, files });
        clock.finished(artifact);
      }
    },
  };
}

function aptIn(root: string, { system, arch, signal }: PackagesRequest): Apt {
  const settings = [
    `Dir::Etc::sourcelist=${root}/sources.list`,
    'Dir::Etc::sourceparts=/dev/null',
    `Dir::State=${root}`,
    `Dir::State::lists=${root}/lists`,
    `Dir::State::status=${root}/status`,
    `Dir::Cache=${root}/cache`,
    `APT::Architecture=${arch}`,
    `APT::Architectures=${arch}`,
    // By default, apt downloads as a user that cannot write here.
    'APT::Sandbox::User=',
    'Acquire::Languages=none',
    'Acquire::IndexTargets::deb::DEP-11::DefaultEnabled=false',
    'Debug::NoLocking=true',
  ];
  const flags = ['-q', '-y', '-c', `${root}/apt.conf`, ...settings.flatMap((setting) => ['-o', setting])];
  return async (args, cwd = root) => {
    const result = await execa('apt-get', [...flags, ...args], {
      cwd,
      reject: false,
      stdin: 'ignore',
      env: { LC_ALL: 'C.UTF-8' },
      ...(signal ? { cancelSignal: signal } : {}),
    });
    signal?.throwIfAborted();
    if (result.exitCode === 0 && !/^[WE]: .*(Failed to fetch|Some index files failed)/m.test(result.stderr)) return result.stdout;
    if (codeOf(result.cause) === 'ENOENT' || result.code === 'ENOENT')
      throw new SlipwayError('The program apt-get is not installed on this machine', {
        code: 'ARTIFACT_TOOL_MISSING',
        category: 'failed',
        hint: 'Make the bundle on a Debian or Ubuntu machine, or without packages: --no-packages.',
      });
    throw new SlipwayError(`The packages of ${system} (${arch}) cannot be downloaded`, {
      code: 'PACKAGES_UNAVAILABLE',
      category: 'failed',
      evidence: `${result.stderr}\n${result.stdout}`.trim().split('\n').slice(-15).join('\n'),
      hint: 'Check that the package archive is reachable, or specify another with --mirror; or skip packages: --no-packages.',
    });
  };
}

/** Reads `--print-uris`: 'URI' NAME_VERSION_ARCH.deb SIZE HASH. A colon in a version is %3a there. */
export function debsIn(text: string): Deb[] {
  return [...text.matchAll(/^'([^']+)' ([a-z0-9][a-z0-9+.-]*)_([^_\s]+)_\w+\.deb .*$/gm)].map(([line, , name, version]) => ({
    name: name!,
    version: decodeURIComponent(version!),
    line,
  }));
}

const KEYRING = '/usr/share/keyrings/debian-archive-keyring.gpg';

/** Uses Debian's archive keyring if it is installed, otherwise the keys that this machine's apt trusts. */
function withKeyring(source: string): string {
  return existsSync(KEYRING) ? source.replace(/^deb /, `deb [signed-by=${KEYRING}] `) : source;
}
