import type { Cluster } from '../cluster.ts';
import type { Problem } from '../problem.ts';
import type { ClusterFile } from '../schema.ts';

/** A validation across several fields that needs only the cluster file. */
export interface Rule {
  /** Fields such as `hosts.roles` that must have passed the schema, because the rule would be wrong if it saw their defaults instead. */
  needs: readonly string[];
  /** Returns the cluster's problems. `file` is the schema's output, which shows what the user wrote. */
  check: (cluster: Cluster, file: ClusterFile) => Problem[];
}
