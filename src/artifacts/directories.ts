import { xdgDirectory } from '../base/files.ts';

/** `slipway` in the user's cache directory. */
export function defaultCacheDirectory(environment: NodeJS.ProcessEnv = process.env): string {
  return xdgDirectory('XDG_CACHE_HOME', environment);
}
