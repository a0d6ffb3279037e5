import type { Algorithms } from './algorithms.ts';

export type HostKeyPolicy =
  | 'strict' // an unknown key is refused (or confirmed by a person), a changed one is always refused
  | 'accept-new' // an unknown key is recorded, a changed one is refused
  | 'off';

/** How to reach one host over SSH. */
export interface Target {
  /** The name used in messages. */
  name: string;
  /** IP address or DNS name. */
  address: string;
  port: number;
  user: string;
  /** Paths of private keys to offer, in order; `~` already expanded. Empty: agent, then the usual ~/.ssh/id_* files. */
  identityFiles: readonly string[];
  /** Offer the default key files, after all other keys. Default: true when `identityFiles` is empty. */
  usualKeys?: boolean | undefined;
  /** Offer the keys of the agent at SSH_AUTH_SOCK. */
  agent: boolean;
  /** An agent socket to use instead of SSH_AUTH_SOCK; `none` disables the agent. */
  agentSocket?: string | undefined;
  /** OpenSSH certificates that ssh_config names. They cannot be used; a refused login mentions them. */
  certificates?: readonly string[] | undefined;
  /** The algorithm lists that ssh_config sets; the others keep their defaults. */
  algorithms?: Partial<Algorithms> | undefined;
  become: 'sudo' | 'none';
  hostKeys: HostKeyPolicy;
  /** HostKeyAlias of ssh_config: the host's name in known_hosts and certificates, instead of its address and port. */
  hostKeyAlias?: string | undefined;
  /** known_hosts files to read, in order; new keys go to the first. */
  knownHosts: readonly string[];
  /** RevokedHostKeys of ssh_config: keys that are refused whatever known_hosts says. */
  revokedHostKeys?: string | undefined;
  /** Jump hosts from the operator outwards; empty for a direct connection. */
  jump: readonly Target[];
  connectTimeoutMs: number;
}

export const offersDefaultKeys = ({ usualKeys, identityFiles }: Target): boolean => usualKeys ?? identityFiles.length === 0;

export interface HostKeyQuestion {
  host: string;
  address: string;
  /** For instance `ssh-ed25519`. */
  type: string;
  /** `SHA256:...` as OpenSSH prints it. */
  fingerprint: string;
}

export interface SecretQuestion {
  kind:
    | 'password' // of the login user
    | 'jump-password' // of the login user on a jump host
    | 'answer' // any other login prompt, such as a one-time code
    | 'passphrase'
    | 'sudo-password';
  subject: string;
  host: string;
}

export interface SharingQuestion {
  kind: 'password' | 'sudo-password';
  user: string;
}

/** The prompts that a connection may need. src/remote never prompts directly: the CLI supplies these. `undefined` means no answer. */
export interface Prompts {
  /** Called at most once for each user@host or key file, except for an `answer`. The result is kept in memory for the run. */
  secret(question: SecretQuestion): Promise<string | undefined>;
  /**
   * Whether one host's password may be sent to all hosts with that user. Asked once for each kind and user, when a second host needs it.
   * Default: no.
   */
  sameForAll?(question: SharingQuestion): Promise<boolean>;
  hostKey(question: HostKeyQuestion): Promise<boolean>;
}
