import { LineCounter, YAMLParseError } from 'yaml';
import { readLimited } from '../../../base/read-limited.ts';
import { size } from '../../../base/words.ts';
import { MAX_FILE_BYTES } from '../../../config/input-limits.ts';
import { yamlValue } from '../../../config/limited-yaml.ts';
import { HostListError } from './host-list.ts';

/** Throws HostListError for a file above the size limit, and the errors of the file system. */
export function readText(path: string): string {
  const bytes = readLimited(path, MAX_FILE_BYTES);
  if (bytes === undefined) throw new HostListError(`the file is larger than ${size(MAX_FILE_BYTES)}, which is the limit`);
  return new TextDecoder().decode(bytes);
}

/** Throws HostListError with the line. */
export function readYaml(text: string): unknown {
  const lineCounter = new LineCounter();
  try {
    return yamlValue(text, lineCounter);
  } catch (error) {
    if (!(error instanceof YAMLParseError)) throw error;
    throw new HostListError(error.message, lineCounter.linePos(error.pos[0]).line);
  }
}
