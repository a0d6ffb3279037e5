import type * as z from 'zod';
import { SlipwayError } from '../../base/errors.ts';
import { once, oncePerText } from '../../base/once.ts';
import { parseNetwork } from '../../config/addresses.ts';
import * as fields from '../../config/fields.ts';
import { type HostsRead, readHosts } from './read-hosts.ts';

/** The flags of `slipway init [FILE]`; each answers a question. */
export interface InitOptions {
  /** Where to write; `-` is standard output. */
  file: string;
  /** Accept every suggestion without prompting. */
  yes: boolean;
  /** False with --no-input. */
  input: boolean;
  /** Overwrite an existing file. */
  force?: boolean | undefined;
  /** False with --no-connect: the hosts are not checked. */
  connect?: boolean | undefined;
  /** Lists of hosts: see parseHostList. */
  host?: readonly string[] | undefined;
  user?: string | undefined;
  port?: number | undefined;
  identityFile?: string | undefined;
  knownHosts?: string | undefined;
  jump?: readonly string[] | undefined;
  /** The cluster's name. */
  name?: string | undefined;
  kubernetesVersion?: string | undefined;
  /** The number of control planes, or their hosts. */
  controlPlanes?: number | readonly string[] | undefined;
  /** Whether control plane nodes run workloads. */
  controlPlanePods?: boolean | undefined;
  /** The CIDR of the network for cluster traffic. */
  privateNetwork?: string | undefined;
  flannel?: 'vxlan' | 'host-gw' | 'wireguard' | 'udp' | undefined;
  metricsServer?: boolean | undefined;
  podCidr?: string | undefined;
  serviceCidr?: string | undefined;
  /** A directory on the hosts, or the URL of a bucket. */
  backupTo?: string | undefined;
  backupRecipient?: string | undefined;
  backupCredentials?: string | undefined;
}

/** Throws FLAG_INVALID (usage) for a flag whose value no cluster file could hold, and NETWORK_INVALID (usage). */
export function checkFlags({ name, user, port, jump = [], kubernetesVersion, podCidr, serviceCidr, privateNetwork }: InitOptions): void {
  if (privateNetwork && parseNetwork(privateNetwork) === undefined)
    throw new SlipwayError(`--private-network ${privateNetwork} is not an IPv4 network`, {
      code: 'NETWORK_INVALID',
      category: 'usage',
      hint: 'For instance --private-network 10.0.0.0/24.',
    });
  const checks: [string, unknown, z.ZodType][] = [
    ['--name', name, fields.clusterName],
    ['--user', user, fields.userName],
    ['--port', port, fields.port],
    ['--kubernetes-version', kubernetesVersion, fields.version],
    ['--pod-cidr', podCidr, fields.cidr],
    ['--service-cidr', serviceCidr, fields.cidr],
    ...jump.map((one): [string, unknown, z.ZodType] => ['--jump', one, fields.jump]),
  ];
  for (const [flag, value, field] of checks) {
    const issue = value === undefined ? undefined : field.safeParse(value).error?.issues[0];
    if (issue === undefined) continue;
    const suggestion: unknown = issue.code === 'custom' ? issue.params?.['suggestion'] : undefined;
    throw new SlipwayError(`${flag}: ${JSON.stringify(value)} ${issue.code === 'custom' ? issue.message : 'is out of range'}`, {
      code: 'FLAG_INVALID',
      category: 'usage',
      hint: typeof suggestion === 'string' ? `For instance ${flag} ${suggestion.replace(/^.*such as /, '')}.` : undefined,
    });
  }
}

/** The hosts that were given as flags; undefined when there were none. Throws HOSTS_INVALID (usage). */
export function hostsFromFlags(options: InitOptions, home: string): HostsRead | undefined {
  if ((options.host ?? []).length === 0) return undefined;
  const read = readOnce(options)(home);
  if (read.problems.length === 0) return read;
  throw new SlipwayError(`--host: ${read.problems.join('; ')}`, {
    code: 'HOSTS_INVALID',
    category: 'usage',
    hint:
      read.files.length === 0
        ? 'Write for instance --host 10.0.0.[11-13] or --host cp-1=admin@10.0.0.11:22.'
        : 'A host list is plain text with one host on each line, CSV, an Ansible inventory, a k0sctl configuration or an ssh_config file.',
  });
}

/** The flags are consulted after every answer, and a pipe can be read only once. */
const readOnce = once(({ host = [], user }: InitOptions) => oncePerText((home) => readHosts(host, { home, user })));

/** The error for a run that cannot prompt. It names all missing flags at once. */
export function unanswerable(flags: readonly string[]): SlipwayError {
  return new SlipwayError(
    `cannot prompt for input (there is no terminal, or --yes or --no-input was given), and ${flags.join(' and ')} ${flags.length === 1 ? 'is' : 'are'} missing`,
    {
      code: 'QUESTION_UNANSWERABLE',
      category: 'usage',
      hint: 'For instance: slipway init --yes --host 10.0.0.[11-13] --user admin. Every other question has a default and a flag: slipway init --help.',
    },
  );
}
