import { mkdir, readFile, stat } from 'node:fs/promises';
import { homedir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import writeFileAtomic from 'write-file-atomic';
import { isCode, isSlipwayError, messageOf, SlipwayError } from '../../base/errors.ts';
import { clusterAdmins } from '../../components/groups.ts';
import { clientCertificate } from '../../components/kubernetes-client.ts';
import { API_PORT, controlPlanes } from '../../components/topology.ts';
import { isIPv4, isIPv6, rangeOf } from '../../config/addresses.ts';
import type { Cluster } from '../../config/cluster.ts';
import {
  DEFAULT_USER,
  mergeKubeconfig,
  operatorKubeconfig,
  refuseOtherUsers,
  refuseTakenNames,
  type KubeconfigServer,
} from '../../pki/kubeconfig.ts';
import type { CertificateSpec } from '../../pki/types.ts';
import { targetsOf } from '../../verbs/open/targets.ts';
import { lastWords, type Io } from '../io.ts';
import { exitCodes } from '../result/exit-code.ts';
import { withSession } from '../run/session.ts';
import type { Handler } from './command.ts';
import { globalOptions } from './options.ts';
import { document } from '../writer.ts';

/** Issues a credential from the state directory alone: no host is asked. */
export const kubeconfig: Handler = async ({ options: given }, io) => {
  const spec = specOf(given);
  const [file, ...behind] = filesOf(given, io);
  // Standard error is what CI systems keep and show: no place for a key.
  if (file === undefined && given['events'] === '-')
    throw new SlipwayError('--events - and the kubeconfig both want standard output', {
      code: 'OUTPUT_CONFLICT',
      category: 'usage',
      hint: 'write one of them to a file: --out FILE, or --events FILE',
    });
  return withSession('kubeconfig', { options: globalOptions(given), io }, async ({ cluster, state }) => {
    if (!state.inventory().authorities.kubernetes) {
      throw new SlipwayError(`cluster ${cluster.name} has no certificate authority yet`, {
        code: 'NOT_INSTALLED',
        category: 'usage',
        hint: 'install it first: slipway apply',
      });
    }
    const before = file === undefined ? undefined : await textOf(file);
    if (before !== undefined && given['merge'] !== true && spec.commonName !== DEFAULT_USER)
      refuseOtherUsers(before, spec.commonName, file!);
    const { certificatePem, keyPem, notAfter } = await state.issue('operator', spec).catch(async (error: unknown) => {
      // The next `certs requests` writes it.
      if (isSlipwayError(error) && error.code === 'CERTIFICATES_UNSIGNED') await state.request('operator', spec);
      throw error;
    });
    const { endpoint } = cluster.api;
    const text = operatorKubeconfig({
      cluster: cluster.name,
      servers: endpoint === 'node-local' ? await apiServers(cluster) : [{ name: 'api', url: `https://${endpoint.host}:${endpoint.port}` }],
      user: spec.commonName,
      certificate: certificatePem,
      key: keyPem,
      authority: await state.authorityCertificate('kubernetes'),
    });
    for (const other of behind) refuseTakenNames(await readFile(other, 'utf8').catch(() => ''), text, other);
    if (file === undefined) io.stdout.write(document(text));
    else await write(file, before === undefined ? text : mergeKubeconfig(before, text, file), before);
    lastWords(
      io,
      `${file === undefined ? '' : `Written to ${file}. `}It is ${spec.commonName}'s until ${new Date(notAfter).toISOString().slice(0, 16).replace('T', ' ')} UTC.\n`,
    );
    return exitCodes.ok;
  });
};

/** A host's `address` is for SSH: it may be an alias of ssh_config, or the near end of a forwarded port, and kubectl knows of neither. */
async function apiServers(cluster: Cluster): Promise<KubeconfigServer[]> {
  const hosts = controlPlanes(cluster);
  const targets = await targetsOf({ ...cluster, hosts });
  return hosts.map(({ name, address, privateAddress }, i) => {
    const resolved = targets[i]!.address;
    const server = isLoopback(resolved) ? (privateAddress ?? resolved) : resolved;
    const isCertified = [address.toLowerCase(), privateAddress].includes(server.toLowerCase());
    return { name, url: `https://${isIPv6(server) ? `[${server}]` : server}:${API_PORT}`, tlsName: isCertified ? undefined : 'kubernetes' };
  });
}

function isLoopback(address: string): boolean {
  return isIPv4(address) ? rangeOf(address) === 'loopback' : ['localhost', '::1'].includes(address);
}

const DAY = 24;

/** What the certificate says of its owner: it cannot be taken back before it ends, so that it ends soon. */
function specOf(given: Readonly<Record<string, unknown>>): CertificateSpec {
  const user = (given['user'] as string | undefined) ?? DEFAULT_USER;
  const groups = (given['group'] as string[] | undefined) ?? [clusterAdmins];
  const reserved = [user, ...groups].find((name) => name.startsWith('system:') || !/^[^\s\p{C}]{1,64}$/u.test(name));
  if (reserved !== undefined)
    throw invalid(
      `${JSON.stringify(reserved)} cannot be the name of a person or a group`,
      'one word of at most 64 characters; what begins with system: is Kubernetes’ own, and its rights cannot be withdrawn',
    );
  const validDays = hoursOf((given['expires'] as string | undefined) ?? '24h') / DAY;
  return { ...clientCertificate({ name: user, user, groups }), validDays };
}

function hoursOf(text: string): number {
  const [, count, unit] = /^(\d{1,5})(h|d)$/.exec(text) ?? [];
  const hours = Number(count) * (unit === 'd' ? DAY : 1);
  if (hours > 0 && hours <= 3650 * DAY) return hours;
  throw invalid(`--expires wants hours or days, not ${text}`, 'for instance --expires 8h or --expires 30d');
}

function invalid(message: string, hint: string): SlipwayError {
  return new SlipwayError(message, { code: 'OPTION_INVALID', category: 'usage', hint });
}

/** The first is written; none: standard output. With --merge all that kubectl reads: an entry of the first hides those of its name in the others. */
function filesOf(given: Readonly<Record<string, unknown>>, { env }: Io): string[] {
  if (given['out'] !== undefined) return [given['out'] as string];
  if (given['merge'] !== true) return [];
  const listed = env['KUBECONFIG']?.split(delimiter).filter((path) => path !== '') ?? [];
  return listed.length > 0 ? listed : [join(env['HOME'] ?? homedir(), '.kube', 'config')];
}

async function textOf(file: string): Promise<string | undefined> {
  try {
    // Root can put a file in the place of /dev/null, and a pipe may never end.
    if (!(await stat(file)).isFile()) throw new Error('it is no ordinary file');
    return await readFile(file, 'utf8');
  } catch (error) {
    if (isCode(error, 'ENOENT')) return undefined;
    throw notWritten(file, error);
  }
}

/** Only its owner may read it. What was there before stays beside it. */
async function write(file: string, text: string, before: string | undefined): Promise<void> {
  try {
    await mkdir(dirname(file), { recursive: true, mode: 0o700 });
    if (before !== undefined) await writeFileAtomic(`${file}.before`, before, { mode: 0o600 });
    await writeFileAtomic(file, text, { mode: 0o600 });
  } catch (error) {
    throw notWritten(file, error);
  }
}

function notWritten(file: string, cause: unknown): SlipwayError {
  return new SlipwayError(`the kubeconfig cannot be written to ${file}: ${messageOf(cause)}`, {
    code: 'KUBECONFIG_NOT_WRITTEN',
    category: 'usage',
    where: { file },
    hint: 'name another place with --out FILE',
    cause,
  });
}
