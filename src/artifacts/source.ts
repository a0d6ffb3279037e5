import type { Artifact, LockedArtifact } from './types.ts';

/** A progress event for an artifact. `finished` is emitted exactly once for each `started`. */
export interface ArtifactProgress {
  artifact: Artifact;
  /** `waiting`: another process on this machine is fetching. `working`: intermediate progress, see `detail`. */
  state: 'waiting' | 'started' | 'working' | 'finished';
  /** A URL or `go:MODULE@VERSION (GOVERSION)`. */
  from?: string | undefined;
  /** On `finished`: the time since `started`. */
  seconds?: number | undefined;
  /** On `working`: received and expected bytes of a download. */
  bytes?: { done: number; total?: number | undefined } | undefined;
  detail?: string | undefined;
}

export interface WaitOptions {
  onProgress?: ((event: ArtifactProgress) => void) | undefined;
  signal?: AbortSignal | undefined;
}

/** An artifact to fetch; `locked` is what the lock expects of it. */
export interface Wanted {
  artifact: Artifact;
  locked?: LockedArtifact | undefined;
  /** The previous lock entry, which is not enforced. Set instead of `locked` while the lock file is being regenerated. */
  former?: LockedArtifact | undefined;
}

/** The paths of the files that a source has produced, by artifact file name. The receiver moves them. */
export interface Fetched {
  artifact: Artifact;
  source: string;
  files: Readonly<Record<string, string>>;
}

export interface FetchOptions extends WaitOptions {
  /** An empty directory on the file system of the cache, removed by the caller. */
  directory: string;
  /** A directory that survives an interruption, for partial downloads. */
  partial: string;
  /** Called for each artifact as soon as it is complete, so that an interruption keeps what was done. */
  deliver: (fetched: Fetched) => Promise<void>;
}

export interface Identity {
  /** As LockedArtifact.source. */
  source: string;
  /** Digest of how the bytes are made from that source; cached files of another recipe are not used. */
  recipe: string;
  /** Whether the content is verified only against the site's own checksum, so that it may differ next time. */
  unpinned?: boolean | undefined;
}

/** A source of artifact files. */
export interface Source {
  identify(wanted: Wanted, signal?: AbortSignal): Promise<Identity>;
  fetch(wanted: readonly Wanted[], options: FetchOptions): Promise<void>;
}
