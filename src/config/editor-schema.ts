/**
 * The JSON Schema that Slipway writes beside a new cluster file. A relative path works in every clone of the user's repository, and without
 * a network.
 */
export const SCHEMA_FILE = 'cluster.schema.json';

/** The first line of a cluster file, which points editors to that schema. */
export const SCHEMA_COMMENT = `# yaml-language-server: $schema=./${SCHEMA_FILE}`;
