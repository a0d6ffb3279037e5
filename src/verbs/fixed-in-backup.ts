import * as z from 'zod';
import { SlipwayError } from '../base/errors.ts';
import type { Cluster } from '../config/cluster.ts';
import { parseCluster } from '../config/parse.ts';
import { valuesIn, type Values } from '../view/fixed.ts';

/** In a backup: what `fixedValues` were when it was made. */
export const FIXED_VALUES = 'fixed.json';
/** What --skip-check calls the comparison with a backup. */
export const FIXED_CHECK = 'fixed-fields';

/**
 * Fresh hosts have no daemons to ask, and the objects in a backup keep the addresses that they have. `file`: where the cluster file is.
 *
 * @throws SlipwayError FIELD_FIXED (refused).
 */
export function refuseOtherFields(cluster: Cluster, { files, file }: { files: ReadonlyMap<string, Buffer>; file: string }): void {
  const kept = keptValues(files, file);
  const others = Object.entries(valuesIn(cluster)).filter(([field, value]) => (kept[field] ?? value) !== value);
  if (others.length === 0) return;
  const source = files.has(FIXED_VALUES) ? 'the cluster of the backup was made with' : 'the cluster file in the backup has';
  throw new SlipwayError(others.map(([field, value]) => `${field} is ${value}, and ${source} ${kept[field]}`).join('; '), {
    code: 'FIELD_FIXED',
    category: 'refused',
    where: { file },
    hint: `write what the backup has: a restored cluster is the same one, and cannot change that. If you know that the cluster ran with what your file says: --skip-check ${FIXED_CHECK}`,
  });
}

/** The backup of an earlier Slipway has only its cluster file to tell. */
function keptValues(files: ReadonlyMap<string, Buffer>, file: string): Values {
  const recorded = files.get(FIXED_VALUES);
  try {
    if (recorded) return z.record(z.string(), z.string()).parse(JSON.parse(recorded.toString()));
    return valuesIn(parseCluster(files.get('cluster.yaml')?.toString() ?? '', file).cluster);
  } catch {
    // What cannot be read any more must not stand in the way of a restore.
    return {};
  }
}
