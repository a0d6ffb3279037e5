import * as z from 'zod';
import { SlipwayError } from '../base/errors.ts';
import { parseJson } from '../base/json.ts';
import type { Cluster } from '../config/cluster.ts';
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
const keptValues = (files: ReadonlyMap<string, Buffer>): Values =>
  parseJson(files.get(FIXED_VALUES)?.toString() ?? '', z.record(z.string(), z.string())) ?? {};
