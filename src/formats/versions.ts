import { SlipwayError, type Where } from '../base/errors.ts';

interface Format {
  /** What messages call the data. */
  title: string;
  /** The version that this release writes, and the newest that it reads. */
  version: number;
  /** The error code for data of a newer version. */
  code: string;
}

/**
 * Everything that Slipway stores, except the cluster file, whose version is its apiVersion. A change that an older release would misread needs a new
 * version here, a migration in migrations.ts, and a fixture in test/fixtures/formats.
 */
export const formats = {
  lock: { title: 'The lock file', version: 1, code: 'ARTIFACT_LOCK_TOO_NEW' },
  bundle: { title: 'The bundle', version: 1, code: 'ARTIFACT_BUNDLE_TOO_NEW' },
  state: { title: 'The state directory', version: 1, code: 'STATE_TOO_NEW' },
  backup: { title: 'The backup', version: 1, code: 'BACKUP_TOO_NEW' },
  hostRecords: { title: "Slipway's data on the host", version: 1, code: 'HOST_RECORDS_TOO_NEW' },
  clusterRecords: { title: "Slipway's data in the cluster", version: 1, code: 'CLUSTER_RECORDS_TOO_NEW' },
  lab: { title: 'The lab', version: 1, code: 'LAB_TOO_NEW' },
} as const satisfies Record<string, Format>;

/** The `version` field of a parsed document that has not been validated yet. */
export const versionIn = (document: unknown): unknown =>
  typeof document === 'object' && document !== null && 'version' in document ? document.version : undefined;

/**
 * Refuses data from a newer release. Call it before validating the data, or a newer format would be reported as damage. A version that is not a number is
 * left to that validation.
 */
export function refuseNewer({ title, version, code }: Format, found: unknown, where: Where): void {
  if (typeof found !== 'number' || found <= version) return;
  throw new SlipwayError(`${title} was written by a newer Slipway (format ${found}; this version reads up to format ${version})`, {
    code,
    category: 'refused',
    where,
    hint: 'The data is intact: keep it, and run the command with the version of Slipway that wrote it, or a newer one.',
  });
}
