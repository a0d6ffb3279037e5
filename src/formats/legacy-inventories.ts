import * as z from 'zod';
import { parseJson } from '../base/json.ts';

// Before each add-on had its own inventory, two ConfigMaps in kube-system recorded what was applied. The next apply of an add-on replaces its part of them.

/** Maps the name of each built-in manifest to its digest. It lists no objects. */
export const LEGACY_DIGESTS = 'slipway';
/** Has the `digest` of spec.addons.manifests, which is empty after a failed apply, and one JSON line for each of its `objects`. */
export const LEGACY_MANIFESTS = 'slipway-manifests';

const stubSchema = z.strictObject({
  apiVersion: z.string(),
  kind: z.string(),
  metadata: z.strictObject({ namespace: z.string().exactOptional(), name: z.string() }),
});

/** A line of `objects` in the form of today's inventories. Undefined if it names no object. */
export function migrateInventoryLine(line: string): object | undefined {
  const stub = parseJson(line, stubSchema);
  return stub && { apiVersion: stub.apiVersion, kind: stub.kind, ...stub.metadata };
}
