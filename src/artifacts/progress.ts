import type { ArtifactProgress, WaitOptions } from './source.ts';
import type { Artifact } from './types.ts';

export interface Clock {
  /** Only the first call for an artifact has an effect. */
  started(artifact: Artifact): void;
  working(artifact: Artifact, sign: Pick<ArtifactProgress, 'detail' | 'bytes'>): void;
  finished(artifact: Artifact, detail?: string): void;
}

/** Emits the progress of a source with the seconds since each artifact was started. */
export function progressClock({ onProgress }: WaitOptions, from: (artifact: Artifact) => string): Clock {
  const since = new Map<Artifact, number>();
  return {
    started(artifact) {
      if (since.has(artifact)) return;
      since.set(artifact, performance.now());
      onProgress?.({ artifact, state: 'started', from: from(artifact) });
    },
    working(artifact, sign) {
      onProgress?.({ artifact, state: 'working', from: from(artifact), ...sign });
    },
    finished(artifact, detail) {
      const seconds = (performance.now() - (since.get(artifact) ?? performance.now())) / 1000;
      onProgress?.({ artifact, state: 'finished', from: from(artifact), seconds, detail });
    },
  };
}
