import * as z from 'zod';
import { SlipwayError } from '../base/errors.ts';
import { parseJson } from '../base/json.ts';
import type { Cluster } from '../config/cluster.ts';
import { IMPLIED_VALUES, valuesIn, type Values } from '../view/fixed.ts';

/** The backup member that records `fixedValues` at the time of the backup. */
export const FIXED_VALUES = 'fixed.json';
/** The --skip-check id of the comparison with a backup. */
export const FIXED_CHECK = 'fixed-fields';

/**
 * Compares the immutable fields with the backup: fresh hosts have no daemons to query, and restored objects keep their addresses. `file` is
 * the path of the cluster file.
 * @throws SlipwayError FIELD_FIXED (refused).
 */
export function refuseOtherFields(cluster: Cluster, { files, file }: { files: ReadonlyMap<string, Buffer>; file: string }): void {
  const kept = keptValues(files);
  const others = Object.entries(valuesIn(cluster)).filter(([field, value]) => (kept[field] ?? value) !== value);
  if (others.length === 0) return;
  throw new SlipwayError(
    others.map(([field, value]) => `${field} is ${value}, but the backed-up cluster was created with ${kept[field]}`).join('; '),
    {
      code: 'FIELD_FIXED',
      category: 'refused',
      where: { file },
      hint: `use the values from the backup: a restore cannot change them. If you know that the cluster ran with the values in your file: --skip-check ${FIXED_CHECK}`,
    },
  );
}

/** Values that cannot be read are not compared: they must not block a restore. */
function keptValues(files: ReadonlyMap<string, Buffer>): Values {
  const kept = parseJson(files.get(FIXED_VALUES)?.toString() ?? '', z.record(z.string(), z.string()));
  return kept === undefined ? {} : { ...IMPLIED_VALUES, ...kept };
}
