import { appendFile, mkdir, readFile, stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import { quote } from '../base/quote.ts';
import { isCode, messageOf, type SlipwayError } from '../base/errors.ts';
import { defaultAlgorithms } from './algorithms.ts';
import { remoteError } from './errors.ts';
import { parseCertificate } from './host-certificate.ts';
import {
  casFor,
  fingerprint,
  keyType,
  knownHostsName,
  knownTypes,
  linesFor,
  parseKnownHosts,
  verify,
  type KnownHost,
} from './known-hosts.ts';
import { hasRevoked } from './revoked-keys.ts';
import type { HostKeyQuestion, Target } from './target.ts';

export interface HostKeyCheck {
  /** The key types to request, most preferred first. Otherwise a host known by one type could present another and appear unknown. */
  algorithms: string[];
  /** Throws HOST_KEY_CHANGED, HOST_KEY_UNKNOWN, HOST_KEY_REVOKED. Called before any credential is sent. */
  check(key: Buffer): Promise<void>;
}

export interface HostKeyOptions {
  confirm?: ((question: HostKeyQuestion) => Promise<boolean>) | undefined;
  warn: (message: string) => void;
  /** Fetches the host's certificate; undefined if it has none. */
  certificate: () => Promise<Buffer | undefined>;
}

const signatureAlgorithms: readonly { type: string; algorithms: readonly string[] }[] = [
  { type: 'ssh-ed25519', algorithms: ['ssh-ed25519'] },
  { type: 'ecdsa-sha2-nistp256', algorithms: ['ecdsa-sha2-nistp256'] },
  { type: 'ecdsa-sha2-nistp384', algorithms: ['ecdsa-sha2-nistp384'] },
  { type: 'ecdsa-sha2-nistp521', algorithms: ['ecdsa-sha2-nistp521'] },
  { type: 'ssh-rsa', algorithms: ['rsa-sha2-512', 'rsa-sha2-256', 'ssh-rsa'] },
  { type: 'ssh-dss', algorithms: ['ssh-dss'] },
];

export async function hostKeyCheck(target: Target, options: HostKeyOptions): Promise<HostKeyCheck> {
  if (target.hostKeys === 'off') {
    options.warn(`the host key of ${target.name} is not verified (hostKeys: off)`);
    return { algorithms: orderedAlgorithms(target, []), check: async () => {} };
  }
  const read = await readKnownHosts(target);
  const { vouched, problem } = await certified(target, read, options);
  return {
    algorithms: orderedAlgorithms(target, knownTypes([...read, ...vouched], knownAs(target))),
    check: async (key) => {
      // Read again: another connection of this run may have recorded the key meanwhile.
      await checkKey(key, target, { ...options, entries: [...(await readKnownHosts(target)), ...vouched], problem });
    },
  };
}

/** An alias stands for address and port together, as in OpenSSH. */
function knownAs({ address, port, hostKeyAlias }: Target): { address: string; port: number } {
  return hostKeyAlias === undefined ? { address, port } : { address: hostKeyAlias, port: 22 };
}

function knownName(target: Target): string {
  const { address, port } = knownAs(target);
  return knownHostsName(address, port);
}

/**
 * Returns the key certified by a CA in known_hosts, as if it were an entry of its own. ssh2 supports only plain host keys, so the
 * certificate determines which one to expect. A host whose key is already known is not asked for a certificate.
 */
async function certified(
  target: Target,
  entries: readonly KnownHost[],
  { certificate }: Pick<HostKeyOptions, 'certificate'>,
): Promise<{ vouched: KnownHost[]; problem?: string }> {
  const authorities = casFor(entries, knownAs(target));
  if (authorities.length === 0 || knownTypes(entries, knownAs(target)).length > 0) return { vouched: [] };
  const data = await certificate();
  if (data === undefined) return { vouched: [], problem: 'the host has no certificate' };
  const read = parseCertificate(data);
  if (read === undefined) return { vouched: [], problem: "the host's certificate cannot be read" };
  const { key, authority, problem } = read;
  const entry = authorities.find((one) => Buffer.from(one.key, 'base64').equals(authority));
  if (entry === undefined) return { vouched: [], problem: `the host's certificate is from another CA (${fingerprint(authority)})` };
  const reason = problem(knownAs(target).address.toLowerCase(), new Date());
  if (reason !== undefined) return { vouched: [], problem: `the host's certificate is invalid: ${reason}` };
  await refuseRevoked(target, [authority, data]);
  return { vouched: [{ ...entry, marker: '', type: keyType(key), key: key.toString('base64') }] };
}

function orderedAlgorithms(target: Target, known: readonly string[]): string[] {
  const offered = target.algorithms?.serverHostKey ?? defaultAlgorithms.serverHostKey;
  const wanted = signatureAlgorithms.filter(({ type }) => known.includes(type));
  const others = signatureAlgorithms.filter(({ type }) => !known.includes(type));
  return [...wanted, ...others].flatMap(({ algorithms }) => algorithms).filter((name) => offered.includes(name));
}

async function checkKey(
  key: Buffer,
  target: Target,
  options: HostKeyOptions & { entries: readonly KnownHost[]; problem: string | undefined },
): Promise<void> {
  await refuseRevoked(target, [key]);
  const type = keyType(key);
  const verdict = verify(options.entries, knownAs(target), { type, key });
  if (verdict.kind === 'known') return;
  const print = fingerprint(key);
  if (verdict.kind === 'revoked') {
    throw revoked(target, key, verdict.entry);
  }
  if (verdict.kind === 'changed') throw changed(target, verdict.entry, { type, print });

  const question: HostKeyQuestion = { host: target.name, address: knownName(target), type, fingerprint: print };
  const accepted = target.hostKeys === 'accept-new' || (await options.confirm?.(question)) === true;
  if (!accepted) throw unknown(target, question, options.problem);
  await record(target, type, key);
}

async function refuseRevoked(target: Target, keys: readonly Buffer[]): Promise<void> {
  const file = target.revokedHostKeys;
  if (file === undefined) return;
  const found = await hasRevoked(file, keys).catch((error: unknown) => {
    throw unreadable(target, file, error);
  });
  if (found) throw revoked(target, keys[0]!, { file });
}

function revoked(target: Target, key: Buffer, { file, line }: { file: string; line?: number }): SlipwayError {
  return remoteError(target.name, 'HOST_KEY_REVOKED', {
    message: `${target.name} presented a host key that is revoked (${keyType(key)} ${fingerprint(key)})`,
    where: { host: target.name, file, ...(line === undefined ? {} : { line }) },
    hint: 'Do not connect: another machine may be using that key. Give the host a new key, then remove its old lines.',
  });
}

/** A host's name in the cluster file, with its address if that differs. */
const called = (name: string, address: string): string => (name === address ? name : `${name} (${address})`);

function changed(target: Target, entry: KnownHost, presented: { type: string; print: string }): SlipwayError {
  const known = `${entry.type} ${fingerprint(Buffer.from(entry.key, 'base64'))}`;
  const name = knownName(target);
  return remoteError(target.name, 'HOST_KEY_CHANGED', {
    message: `the host key of ${called(target.name, name)} has changed: expected ${known}, got ${presented.type} ${presented.print}`,
    where: { host: target.name, file: entry.file, line: entry.line },
    hint:
      'Another machine may be impersonating it; nothing was sent to it. If the host was reinstalled, compare the fingerprint on its ' +
      `console, then: ssh-keygen -R ${quote(name)} -f ${quote(entry.file)}`,
  });
}

function unknown(target: Target, question: HostKeyQuestion, problem: string | undefined): SlipwayError {
  const port = target.port === 22 ? '' : `-p ${target.port} `;
  const renamed = target.hostKeyAlias === undefined ? '' : ` | awk -v name=${quote(question.address)} '!/^#/ { $1 = name; print }'`;
  return remoteError(target.name, 'HOST_KEY_UNKNOWN', {
    message: `the host key of ${called(target.name, question.address)} is not known: ${question.type} ${question.fingerprint}`,
    evidence: problem && `known_hosts has a CA for it, but ${problem}`,
    hint:
      `Compare the fingerprint with the host's own (ssh-keygen -lf /etc/ssh/ssh_host_*_key.pub on its console), then record it: ` +
      `ssh-keyscan ${port}${quote(target.address)}${renamed} >> ${target.knownHosts[0] === undefined ? '~/.ssh/known_hosts' : quote(target.knownHosts[0])}`,
  });
}

/** The known_hosts lines that apply to the host. */
async function readKnownHosts(target: Target): Promise<KnownHost[]> {
  const files = await Promise.all(
    target.knownHosts.map(async (file) => {
      try {
        return (await linesOf(file))(knownAs(target));
      } catch (error) {
        if (isCode(error, 'ENOENT', 'ENOTDIR')) return [];
        throw unreadable(target, file, error);
      }
    }),
  );
  return files.flat();
}

type Lines = ReturnType<typeof linesFor>;

/** Caches each parsed file, because every host of a fleet reads it twice. */
const read = new Map<string, { version: string; lines: Promise<Lines> }>();

async function linesOf(file: string): Promise<Lines> {
  const { ino, size, mtimeNs } = await stat(file, { bigint: true });
  const version = `${ino} ${size} ${mtimeNs}`;
  const known = read.get(file);
  if (known?.version === version) return known.lines;
  const lines = readFile(file, 'utf8').then((text) => linesFor(parseKnownHosts(text, file)));
  read.set(file, { version, lines });
  return lines;
}

function unreadable(target: Target, file: string, error: unknown): SlipwayError {
  return remoteError(target.name, 'KNOWN_HOSTS_UNREADABLE', {
    message: `cannot read ${file}: ${messageOf(error)}`,
    category: 'usage',
    cause: error,
    where: { host: target.name, file },
    hint: 'Make the file readable for you.',
  });
}

let recording: Promise<unknown> = Promise.resolve();

/** Appends are serialized, so that two hosts that respond at the same time do not interleave their lines. */
async function record(target: Target, type: string, key: Buffer): Promise<void> {
  const file = target.knownHosts[0];
  if (file === undefined) return;
  const line = `${knownName(target)} ${type} ${key.toString('base64')}\n`;
  const mine = recording.then(() => append(file, line));
  recording = mine.catch(() => {});
  try {
    await mine;
  } catch (error) {
    throw remoteError(target.name, 'HOST_KEY_NOT_RECORDED', {
      message: `cannot record the host key of ${target.name} in ${file}: ${messageOf(error)}`,
      category: 'usage',
      cause: error,
      where: { host: target.name, file },
      hint: 'Make the file writable for you, or name another one as knownHosts.',
    });
  }
}

async function append(file: string, line: string): Promise<void> {
  await mkdir(dirname(file), { recursive: true, mode: 0o700 });
  const unfinished = await endsInMidLine(file);
  await appendFile(file, unfinished ? `\n${line}` : line, { mode: 0o600 });
}

async function endsInMidLine(file: string): Promise<boolean> {
  try {
    const text = await readFile(file);
    return text.length > 0 && text.at(-1) !== 10;
  } catch (error) {
    if (isCode(error, 'ENOENT')) return false;
    throw error;
  }
}
