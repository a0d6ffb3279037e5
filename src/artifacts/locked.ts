import type { Artifact, Lock, LockedArtifact } from './types.ts';

/** The entry for an artifact's name, version and architecture. */
export const lockedIn = (
  { artifacts }: Pick<Lock, 'artifacts'>,
  { name, version, arch }: Omit<Artifact, 'files'>,
): LockedArtifact | undefined => artifacts.find((entry) => entry.name === name && entry.version === version && entry.arch === arch);

/** A key that uniquely identifies the artifact. */
export const keyOf = ({ name, version, arch }: Omit<Artifact, 'files'>): string => `${name} ${version} ${arch}`;
