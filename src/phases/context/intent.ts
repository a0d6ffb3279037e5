import type { Rotatable } from '../../pki/rotation.ts';
import type { LocalData } from '../../view/local-data.ts';

export interface Upgrade {
  /** Drain nodes in spite of PodDisruptionBudgets and pods without a controller. */
  force: boolean;
  /** Seconds that a drain may take. */
  timeout: number;
  /** Roll back to the previous version. */
  back?: boolean;
  /** How many earlier versions stay on the hosts. Default: 1. */
  keep?: number;
}

/** What a run is for, with the data that only this purpose has. Certificates are named by their keys in the inventory. */
export type Intent =
  /** Follow the cluster file. Also the intent of join, reset and the commands that only read. */
  | { verb: 'apply' }
  /** Undo drift, and leave changes of the cluster file to apply. */
  | { verb: 'repair' }
  /** A repair that also reissues these certificates, however long they are still valid. */
  | { verb: 'renew'; certificates: ReadonlySet<string> }
  /** Request these certificates from an external CA. */
  | { verb: 'request'; certificates: ReadonlySet<string> }
  /** Advance the rotation of these CAs and keys by one stage. */
  | { verb: 'rotate'; advancing: ReadonlySet<Rotatable> }
  /** Replace etcd's data, then apply or, with `driftOnly`, repair. */
  | { verb: 'restore'; driftOnly: boolean }
  | { verb: 'upgrade'; upgrade: Upgrade }
  /** `localData`: the user data that is stored on the nodes that leave. */
  | { verb: 'remove'; localData: readonly LocalData[] };

interface Run {
  intent: Intent;
}

export const upgradeOf = ({ intent }: Run): Upgrade | undefined => (intent.verb === 'upgrade' ? intent.upgrade : undefined);

export const isRestore = ({ intent }: Run): boolean => intent.verb === 'restore';

/** The certificates that the command line asks to reissue. */
export const renewalOf = ({ intent }: Run): ReadonlySet<string> | undefined => ('certificates' in intent ? intent.certificates : undefined);

export const rotationOf = ({ intent }: Run): ReadonlySet<Rotatable> | undefined =>
  intent.verb === 'rotate' ? intent.advancing : undefined;

export const localDataOf = ({ intent }: Run): readonly LocalData[] => (intent.verb === 'remove' ? intent.localData : []);

/** Whether changes of the cluster file are left to apply: no certificate is issued and nothing is fetched for them. */
export const isDriftOnly = ({ intent }: Run): boolean =>
  intent.verb === 'restore' ? intent.driftOnly : intent.verb === 'repair' || intent.verb === 'renew';
