import type { Artefact, Lock, LockedArtefact } from './types.ts';

/** The entry for an artefact's name, version and architecture. */
export const lockedIn = (
  { artifacts }: Pick<Lock, 'artifacts'>,
  { name, version, arch }: Omit<Artefact, 'files'>,
): LockedArtefact | undefined => artifacts.find((entry) => entry.name === name && entry.version === version && entry.arch === arch);
