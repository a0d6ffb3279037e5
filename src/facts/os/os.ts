import { sh, type Shell } from '../../base/quote.ts';
import type { Facts } from '../facts.ts';

/** Tools that may be installed from a distribution's packages, by distribution-independent name. */
export type Tool =
  | 'haproxy'
  | 'conntrack'
  | 'iptables'
  | 'nftables'
  | 'ipset'
  | 'ipvsadm'
  | 'iproute'
  | 'socat'
  | 'ethtool'
  | 'zstd'
  | 'nfs'
  | 'wireguard'
  | 'kmod'
  | 'curl';

export type PackageManager = 'apt' | 'dnf' | 'zypper';

export interface OsModule {
  id: string;
  family: 'debian' | 'rhel' | 'suse';
  packageManager: PackageManager;
  /** The command that must exist for the package manager to be usable. Immutable distributions of the family lack it. */
  packageCommand: string;
  packageNames: Readonly<Record<Tool, string>>;
  /**
   * POSIX sh text that installs the missing packages in a subshell, and exits with the package manager's code. With `refresh`, the package
   * lists are updated first; otherwise only if the installation fails. No service is started or enabled. Downloaded files are kept under
   * `archives` or not at all.
   */
  installCommand(packages: readonly string[], options: { refresh: boolean; archives: string }): string;
  /**
   * Like `installCommand`, but offline: installs what the host lacks from a directory with one file for each package and dependency.
   * `wanted` lists all packages that are not just dependencies. Undefined where this is not supported.
   */
  installFilesCommand?(packages: readonly string[], from: { directory: string; wanted: readonly string[] }): string;
  /**
   * Removes the packages, their configuration, and the dependencies that only they needed, even after an interrupted installation.
   * `archives` is a directory that may hold package files; `before` is a directory for state that is kept until the host is reset.
   */
  removeCommand(packages: readonly string[], from: { archives: string; before: string }): Shell;
  /** Whether this exact release is covered by the tests on real hosts. */
  proven: boolean;
}

/** The definition of a distribution family. `recognise` supplies the release-specific part. */
export interface OsFamily extends Omit<OsModule, 'id' | 'proven'> {
  /** Returns undefined for a distribution of another family. `refused` is the reason why this release cannot be used, as a clause. */
  recognise(os: Facts['os']): { proven: boolean; refused?: string } | undefined;
}

/** The end of the message that rejects an old release: `http-check send` needs HAProxy 2.2. */
export const OLD = 'whose systemd and HAProxy are new enough';

/**
 * Shell text that exports the proxy variables of /etc/environment, so that package managers use them as in a login shell. The package
 * managers' own settings take precedence.
 */
export const PROXIES = `while IFS='=' read -r f_k f_v || [ -n "$f_k" ]; do
  f_v=\${f_v#[\\"\\']}; f_v=\${f_v%[\\"\\']}
  case \${f_k#export } in http_proxy | https_proxy | no_proxy | HTTP_PROXY | HTTPS_PROXY | NO_PROXY) export "\${f_k#export }=$f_v" ;; esac
done 2>/dev/null </etc/environment || :`;

/** Whether a dotted version is at least `minimum`. Parts compare numerically, and missing parts count as 0. */
export function atLeast(version: string, minimum: string): boolean {
  const [a, b] = [version, minimum].map((text) => text.split('.').map((part) => Number.parseInt(part, 10) || 0)) as [number[], number[]];
  for (let i = 0; i < Math.max(a.length, b.length); i++) {
    const difference = (a[i] ?? 0) - (b[i] ?? 0);
    if (difference !== 0) return difference > 0;
  }
  return true;
}

/** Runs `command` to remove the packages that are installed and that nothing else depends on, because it would also remove dependents. */
export const removeRpms = (packages: readonly string[], command: Shell): Shell => `(
exec </dev/null
f_alone() { rpm -e --test "$@" >/dev/null 2>&1; }
f_there=$(for f_p in ${sh`${packages}`}; do ! rpm -q "$f_p" >/dev/null 2>&1 || echo "$f_p"; done)
f_alone $f_there || f_there=$(for f_p in $f_there; do ! f_alone "$f_p" || echo "$f_p"; done)
[ -z "$f_there" ] || ${command} $f_there
)`;
