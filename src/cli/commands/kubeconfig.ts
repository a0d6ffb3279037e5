import { mkdir, readFile, stat } from 'node:fs/promises';
import { homedir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import writeFileAtomic from 'write-file-atomic';
import { isCode, messageOf, SlipwayError } from '../../base/errors.ts';
import { minute } from '../../base/words.ts';
import { API_PORT, apiNames, controlPlanes } from '../../components/topology.ts';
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
import { targetsOf } from '../../verbs/open/targets.ts';
import { adminCredential, userCredential } from '../../verbs/users/credential.ts';
import { openRbac } from '../../verbs/users/rbac.ts';
import { printClosingMessage, type Io } from '../io.ts';
import { exitCodes } from '../result/exit-code.ts';
import { nextCommand } from '../result/next-command.ts';
import { rightsText } from '../result/users-text.ts';
import { withSession } from '../run/session.ts';
import type { Handler } from './command.ts';
import { accessOption, expiresOption, serverOption } from './kubeconfig-options.ts';
import { globalOptions } from './options.ts';
import { document } from '../writer.ts';

/** Writes a kubeconfig: the operator's own without connecting to any host, or a revocable one with its bindings. */
export const kubeconfig: Handler = async ({ options: given }, io) => {
  const options = globalOptions(given);
  const [access, validDays, server] = [accessOption(given), expiresOption(given), serverOption(given)];
  const user = access?.user ?? DEFAULT_USER;
  const [file, ...behind] = filesOf(given, io);
  // With --events -, other output goes to stderr, which CI systems store and display. A private key must not end up there.
  if (file === undefined && given['events'] === '-')
    throw new SlipwayError('--events - and the kubeconfig both use standard output', {
      code: 'OUTPUT_CONFLICT',
      category: 'usage',
      hint: 'write one of them to a file: --out FILE, or --events FILE',
    });
  return withSession('kubeconfig', { options, io }, async (session) => {
    const { cluster, state } = session;
    if (!state.inventory().authorities.kubernetes) {
      throw new SlipwayError(`cluster ${cluster.name} has no certificate authority yet`, {
        code: 'NOT_INSTALLED',
        category: 'usage',
        hint: 'install it first: slipway apply. If it is installed and its state directory is missing: slipway state pull, or slipway state recover',
      });
    }
    const before = file === undefined ? undefined : await textOf(file);
    if (before !== undefined && given['merge'] !== true && user !== DEFAULT_USER) refuseOtherUsers(before, user, file!);
    const credential = access
      ? await userCredential({ state, rbac: await openRbac(session) }, access, validDays)
      : await adminCredential(state, validDays);
    const text = operatorKubeconfig({
      cluster: cluster.name,
      servers: await serversOf(cluster, server),
      user,
      impersonatedGroups: credential.impersonatedGroups,
      namespace: access?.namespace,
      certificate: credential.certificatePem,
      key: credential.keyPem,
      authority: await state.caCertificate('kubernetes'),
    });
    for (const other of behind) refuseTakenNames(await readFile(other, 'utf8').catch(() => ''), text, other);
    const merged = before === undefined ? text : mergeKubeconfig(before, text, file!);
    await credential.activate();
    await session.settleDisplay();
    if (file === undefined) io.stdout.write(document(text));
    else await write(file, merged, before);
    const lines = [
      `${file === undefined ? '' : `Written to ${file}. `}Kubeconfig for ${user}, valid until ${minute(credential.notAfter)}:`,
      ...rightsText(credential.rights),
      access
        ? `To revoke it: ${nextCommand(['users', 'revoke', user], options)}`
        : 'It cannot be revoked. For other people, use --user NAME --role ROLE.',
    ];
    printClosingMessage(io, `${lines.join('\n')}\n`);
    return exitCodes.ok;
  });
};

/** `server`: a URL that leads to the API servers, such as a tunnel or a load balancer. */
async function serversOf(cluster: Cluster, server: URL | undefined): Promise<KubeconfigServer[]> {
  if (server) return [{ name: 'api', url: server.origin, tlsName: apiNames(cluster).includes(server.hostname) ? undefined : 'kubernetes' }];
  const { endpoint } = cluster.api;
  return endpoint === 'node-local' ? apiServers(cluster) : [{ name: 'api', url: `https://${endpoint.host}:${endpoint.port}` }];
}

/** A host's `address` is for SSH. It may be an ssh_config alias or the local end of a forwarded port, and kubectl can use neither. */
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

/**
 * The kubeconfig files. The first one is written; an empty list means stdout. With --merge these are all the files that kubectl reads,
 * because an entry in the first hides entries of the same name in the others.
 */
function filesOf(given: Readonly<Record<string, unknown>>, { env }: Io): string[] {
  if (given['out'] !== undefined) return [given['out'] as string];
  if (given['merge'] !== true) return [];
  const listed = env['KUBECONFIG']?.split(delimiter).filter((path) => path !== '') ?? [];
  return listed.length > 0 ? listed : [join(env['HOME'] ?? homedir(), '.kube', 'config')];
}

async function textOf(file: string): Promise<string | undefined> {
  try {
    // Root could replace /dev/null with a regular file, and reading a pipe may block forever.
    if (!(await stat(file)).isFile()) throw new Error('it is not a regular file');
    return await readFile(file, 'utf8');
  } catch (error) {
    if (isCode(error, 'ENOENT')) return undefined;
    throw notWritten(file, error);
  }
}

/** Writes the file, readable only by its owner. The previous contents are kept in FILE.before. */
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
    hint: 'name another path with --out FILE',
    cause,
  });
}
