// What earlier releases stored differently within the same format version. Each entry is covered by a fixture in test/fixtures/formats.

/** Artifacts that Slipway no longer installs. A cluster file may still name a source for them. */
const RETIRED_ARTIFACTS = ['image-agnhost'];

type Mapping = Record<string, unknown>;

const field = (value: unknown, key: string): unknown => (typeof value === 'object' && value !== null ? (value as Mapping)[key] : undefined);

/** Brings a parsed cluster file up to the current schema, in place. The file on disk stays as the user wrote it. */
export function migrateClusterFile(document: unknown): void {
  const overrides = ['spec', 'artifacts', 'overrides'].reduce(field, document);
  for (const name of RETIRED_ARTIFACTS) if (field(overrides, name) !== undefined) delete (overrides as Mapping)[name];
}

/** Files on hosts that have been renamed since. The next apply writes the new file and removes these. */
export const RETIRED_HOST_FILES: readonly string[] = ['/etc/sysctl.d/90-slipway.conf'];

/** CAs that the first clusters lack. A full apply creates them and makes the servers trust them; until then, no host may get a certificate from them. */
export const ADDED_CAS: readonly string[] = ['etcd-client', 'kubelet-server'];

/** The etcd key prefix that flannel could write in the first clusters, which included its own configuration. The next apply revokes it. */
export const retiredFlannelGrant = (prefix: string): string => `${prefix}/`;
