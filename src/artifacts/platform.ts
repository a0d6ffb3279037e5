import { bug, SlipwayError } from '../base/errors.ts';
import type { Architecture, Artifact } from './types.ts';

const DARWIN = '-darwin';
const ARCHITECTURES: Readonly<Record<string, Architecture>> = { x64: 'amd64', arm64: 'arm64' };

/** Artifacts are for Linux, except those named `PROGRAM-darwin`. */
export const platformOf = (name: string): { program: string; os: 'linux' | 'darwin' } =>
  name.endsWith(DARWIN) ? { program: name.slice(0, -DARWIN.length), os: 'darwin' } : { program: name, os: 'linux' };

/** The architecture of a binary or an image. */
export function architectureOf({ name, arch }: Pick<Artifact, 'name' | 'arch'>): Architecture {
  if (arch === 'all') throw bug(`${name} has no architecture`);
  return arch;
}

/** The artifact of a program that runs on the operator's machine. Throws PLATFORM_UNSUPPORTED (refused). */
export function operatorProgram(
  program: 'helm' | 'kubectl',
  version: string,
  { platform, arch }: Pick<NodeJS.Process, 'platform' | 'arch'>,
): Artifact {
  const architecture = ARCHITECTURES[arch];
  if (architecture && (platform === 'linux' || platform === 'darwin'))
    return { name: platform === 'darwin' ? `${program}${DARWIN}` : program, version, arch: architecture, files: [program] };
  throw new SlipwayError(`Slipway has no ${program} for this machine (${platform} on ${arch})`, {
    code: 'PLATFORM_UNSUPPORTED',
    category: 'refused',
    hint: 'Charts and kustomizations need Linux or macOS on amd64 or arm64. On Windows, use WSL.',
  });
}
