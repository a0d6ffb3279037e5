import { execFile, type ExecFileException } from 'node:child_process';
import { existsSync } from 'node:fs';
import { homedir, hostname } from 'node:os';
import { join } from 'node:path';
import pLimit from 'p-limit';
import { SlipwayError } from '../base/errors.ts';
import { configuredAlgorithms, defaultAlgorithms, type Algorithms } from './algorithms.ts';
import { localUser } from './local-user.ts';
import { hostSpecificMatcher } from './ssh-config-files.ts';
import { offersDefaultKeys, type HostKeyPolicy, type Target } from './target.ts';

/** A host's connection settings from the cluster file. Omitted ones come from ssh_config, then from OpenSSH's defaults. */
export interface TargetFields {
  /** The name used in messages. Default: the address. */
  name?: string | undefined;
  /** IP address, DNS name, or a Host alias of ssh_config. */
  address: string;
  port?: number | undefined;
  user?: string | undefined;
  identityFile?: string | undefined;
  become: 'sudo' | 'none';
  hostKeys: HostKeyPolicy;
  knownHosts?: string | undefined;
  /** `[user@]host[:port]`, from the operator outwards; empty: ProxyJump of ssh_config. */
  jump: readonly string[];
  /** Default: ConnectTimeout of ssh_config, else 15_000. */
  connectTimeoutMs?: number | undefined;
}

export interface ResolveOptions {
  /** Another file than ~/.ssh/config. */
  configFile?: string | undefined;
  /** A cache for targets that are resolved together: ssh runs only once for all hosts that have no host-specific settings. */
  shared?: SharedSettings | undefined;
}

/** Keyed by the flags passed to ssh. */
export type SharedSettings = Map<string, Promise<((address: string) => Settings | undefined) | undefined>>;

/** Lines of `keyword value`, keywords in lower case, some several times. */
type Settings = ReadonlyMap<string, readonly string[]>;

/** Nested ProxyJump settings may lead in a circle. */
const longestChain = 8;

/**
 * Resolves a target: explicit fields override ssh_config, which overrides OpenSSH's defaults. Without ssh, only the defaults apply.
 *
 * These settings are read from `ssh -G`: HostName, User, Port, IdentityFile, IdentityAgent, IdentitiesOnly, PubkeyAuthentication,
 * PreferredAuthentications (whether it has publickey), ProxyJump, HostKeyAlias, UserKnownHostsFile, GlobalKnownHostsFile, RevokedHostKeys,
 * ConnectTimeout, KexAlgorithms, Ciphers, MACs, HostKeyAlgorithms.
 *
 * Throws SSH_CONFIG_INVALID, SSH_CONFIG_UNSUPPORTED (ProxyCommand, no supported algorithm), ADDRESS_INVALID.
 */
export async function resolveTarget(fields: TargetFields, options: ResolveOptions = {}): Promise<Target> {
  return resolve(fields, options, 0);
}

async function resolve(fields: TargetFields, options: ResolveOptions, depth: number): Promise<Target> {
  if (!/^[A-Za-z0-9_\][:.%-]+$/.test(fields.address) || fields.address.startsWith('-')) {
    throw configError('ADDRESS_INVALID', fields, {
      message: `"${fields.address}" is not an address`,
      hint: 'Write an IP address or a DNS name.',
    });
  }
  const [config, usual] = await Promise.all([settingsOf(fields, options), builtInSettings(fields)]);
  const one = (key: string): string | undefined => config.get(key)?.[0];
  const address = one('hostname') ?? fields.address;
  const local = localUser();
  const user = fields.user ?? one('user') ?? local.username;
  const port = fields.port ?? Number(one('port') ?? 22);
  const tokens = {
    '%': '%',
    d: homedir(),
    h: address,
    i: String(local.uid),
    l: hostname(),
    n: fields.address,
    p: String(port),
    r: user,
    u: local.username,
  };
  const path = (text: string): string => expandPath(text, tokens);

  const jumps = fields.jump.length > 0 ? fields.jump : jumpsOf(one('proxyjump')).map((jump) => expandTokens(jump, tokens));
  if (jumps.length === 0 && (one('proxycommand') ?? 'none') !== 'none') {
    throw configError('SSH_CONFIG_UNSUPPORTED', fields, {
      message: `ssh_config sets a ProxyCommand for ${fields.address}, which cannot be used here`,
      hint: 'Set the jump host as ssh.jump, or use ProxyJump in ssh_config.',
    });
  }
  const withKeys = wantsKeys(one);
  const configured = withKeys ? configuredKeys(config, usual, path) : [];
  const agentSocket = agentOf(one('identityagent'));
  const known = [
    ...(pathsIn(one('userknownhostsfile')) ?? defaultKnownHosts()),
    ...(pathsIn(one('globalknownhostsfile')) ?? ['/etc/ssh/ssh_known_hosts']),
  ];
  const certificates = (config.get('certificatefile') ?? []).map(path);
  const hostKeyAlias = one('hostkeyalias');
  const revoked = one('revokedhostkeys');
  const algorithms = algorithmsOf(fields, one, usual);
  return {
    name: fields.name ?? fields.address,
    address,
    port,
    user,
    identityFiles: fields.identityFile === undefined ? configured : [path(fields.identityFile)],
    ...(withKeys ? {} : { usualKeys: false }),
    agent: withKeys && agentSocket !== 'none' && one('identitiesonly') !== 'yes',
    ...(agentSocket === undefined || agentSocket === 'SSH_AUTH_SOCK' ? {} : { agentSocket: path(agentSocket) }),
    ...(certificates.length === 0 ? {} : { certificates }),
    ...(Object.keys(algorithms).length === 0 ? {} : { algorithms }),
    become: fields.become,
    hostKeys: fields.hostKeys,
    ...(hostKeyAlias === undefined ? {} : { hostKeyAlias }),
    knownHosts: fields.knownHosts === undefined ? known.map(path) : [path(fields.knownHosts)],
    ...(revoked === undefined || revoked === 'none' ? {} : { revokedHostKeys: path(revoked) }),
    jump: await resolveJumps(jumps, fields, { options, depth }),
    connectTimeoutMs: fields.connectTimeoutMs ?? 1000 * (Number(one('connecttimeout')) || 15),
  };
}

/** Every refused key counts against MaxAuthTries, so users with many keys turn them off for hosts that need a password. */
function wantsKeys(setting: (key: string) => string | undefined): boolean {
  const isOff = ['no', 'false'].includes(setting('pubkeyauthentication') ?? 'yes');
  return !isOff && (setting('preferredauthentications')?.split(',').includes('publickey') ?? true);
}

let builtIn: Promise<Settings> | undefined;

/** The settings of ssh without any configuration. */
function builtInSettings(fields: TargetFields): Promise<Settings> {
  return (builtIn ??= settingsOf({ ...fields, address: 'localhost' }, { configFile: '/dev/null' }));
}

/** `ssh -G` lists the default key files when none is configured. Those are tried silently, but of configured files some must exist. */
function configuredKeys(config: Settings, defaults: Settings, path: (text: string) => string): string[] {
  const filesOf = (settings: Settings): string[] => (settings.get('identityfile') ?? []).map(path);
  const [files, usual] = [filesOf(config), filesOf(defaults)];
  // `Host *` often names a default key in a file that is copied to every machine, including those without that key.
  const isAbsent = (file: string): boolean => usual.includes(file) && !existsSync(file) && !existsSync(`${file}.pub`);
  return files.join('\n') === usual.join('\n') || files.every(isAbsent) ? [] : files;
}

function algorithmsOf(fields: TargetFields, setting: (key: string) => string | undefined, usual: Settings): Partial<Algorithms> {
  const lists = configuredAlgorithms(setting, (key) => usual.get(key)?.[0]);
  const useless = lists.find(({ names }) => names.length === 0);
  if (useless !== undefined) {
    throw configError('SSH_CONFIG_UNSUPPORTED', fields, {
      message: `ssh_config sets ${useless.setting} for ${fields.address} to ${useless.value}, none of which Slipway supports`,
      hint: `Add a supported one for this host, such as ${defaultAlgorithms[useless.list].slice(0, 3).join(', ')}.`,
    });
  }
  return Object.fromEntries(lists.map(({ list, names }) => [list, names]));
}

/** Each jump host has its own settings in ssh_config. The cluster file's key and known_hosts file also apply to it. */
async function resolveJumps(
  jumps: readonly string[],
  fields: TargetFields,
  { options, depth }: { options: ResolveOptions; depth: number },
): Promise<Target[]> {
  if (depth + jumps.length > longestChain) {
    throw configError('SSH_CONFIG_UNSUPPORTED', fields, {
      message: `the jump hosts of ${fields.address} form a loop`,
      hint: 'See ProxyJump in ssh_config.',
    });
  }
  const chain: Target[] = [];
  for (const jump of jumps) {
    const { user, host, port } = parseJump(jump, fields);
    const hop = await resolve(
      { ...fields, name: host, address: host, user, port, jump: [], become: 'none', identityFile: undefined },
      options,
      depth + 1,
    );
    const ofCluster = fields.identityFile === undefined ? [] : [expandPath(fields.identityFile, { d: homedir() })];
    // Only the first hop is reached as ssh_config says; the others are reached through the hop before them.
    if (chain.length === 0) chain.push(...hop.jump);
    chain.push({ ...hop, identityFiles: [...new Set([...hop.identityFiles, ...ofCluster])], usualKeys: offersDefaultKeys(hop), jump: [] });
  }
  return chain;
}

function parseJump(text: string, fields: TargetFields): { user: string | undefined; host: string; port: number | undefined } {
  const match = /^(?:ssh:\/\/)?(?:(.+)@)?(?:\[([^\]]+)\]|([^:@[\]]+))(?::(\d{1,5}))?$/.exec(text.trim());
  if (match === null)
    throw configError('ADDRESS_INVALID', fields, { message: `"${text}" is not a jump host`, hint: 'Write [user@]host[:port].' });
  return { user: match[1], host: match[2] ?? match[3]!, port: match[4] === undefined ? undefined : Number(match[4]) };
}

/** `$NAME` names the variable that holds the socket path. If it is unset, there is no agent. */
function agentOf(value: string | undefined): string | undefined {
  const variable = /^\$(\w+)$/.exec(value ?? '')?.[1];
  return variable === undefined ? value : process.env[variable] || 'none';
}

function jumpsOf(value: string | undefined): string[] {
  return value === undefined || value === 'none' ? [] : value.split(',');
}

async function settingsOf(fields: TargetFields, { configFile, shared }: ResolveOptions): Promise<Settings> {
  const flags = [
    ...(configFile === undefined ? [] : ['-F', configFile]),
    ...(fields.user === undefined ? [] : ['-l', fields.user]),
    ...(fields.port === undefined ? [] : ['-p', String(fields.port)]),
  ];
  if (shared !== undefined) {
    const key = flags.join(' ');
    if (!shared.has(key)) shared.set(key, usualSettings(fields, flags));
    const usual = (await shared.get(key))?.(fields.address);
    if (usual !== undefined) return usual;
  }
  return parseConfig((await sshG(fields, flags)).stdout);
}

/** A name that only patterns for every host match. */
const NOBODY = 'slipway.invalid';

/** Returns a lookup of the common settings, for hosts that have no specific ones. Undefined when any host may have specific settings. */
async function usualSettings(
  fields: TargetFields,
  flags: readonly string[],
): Promise<((address: string) => Settings | undefined) | undefined> {
  // With -v it names the files that it reads.
  const { stdout, stderr } = await sshG({ ...fields, address: NOBODY }, ['-v', ...flags]);
  const isParticular = await hostSpecificMatcher(stderr);
  if (isParticular === undefined || isParticular(NOBODY)) return undefined;
  const settings = parseConfig(stdout);
  settings.delete('hostname');
  return (address) => (isParticular(address) ? undefined : settings);
}

/** Limits concurrency, because each query starts a process. */
const asking = pLimit(8);

async function sshG(fields: TargetFields, flags: readonly string[]): Promise<{ stdout: string; stderr: string }> {
  const result = await asking(() => ssh(['-G', '-T', ...flags, '--', fields.address]));
  if (result.error === null) return result;
  // ssh is not installed, or refuses a user with no passwd entry. Its settings are then unavailable, and the defaults are used.
  if (result.error.code === 'ENOENT' || result.stderr.includes('No user exists for uid')) return { stdout: '', stderr: '' };
  throw new SlipwayError(`ssh cannot read its configuration for ${fields.address}`, {
    code: 'SSH_CONFIG_INVALID',
    category: 'usage',
    where: { host: fields.name ?? fields.address },
    evidence: result.stderr.trimEnd(),
    hint: `Correct ~/.ssh/config; this shows the problem: ssh -G ${fields.address}`,
  });
}

/** Does not use execa: every command waits for this call, and loading that library takes longer than running ssh. */
function ssh(args: readonly string[]): Promise<{ error: ExecFileException | null; stdout: string; stderr: string }> {
  return new Promise((resolve) => {
    execFile('ssh', args, { env: process.env, timeout: 10_000, maxBuffer: Infinity }, (error, stdout, stderr) =>
      resolve({ error, stdout, stderr }),
    ).stdin?.end();
  });
}

function parseConfig(text: string): Map<string, string[]> {
  const config = new Map<string, string[]>();
  for (const line of text.split('\n')) {
    const space = line.indexOf(' ');
    if (space === -1) continue;
    const key = line.slice(0, space);
    config.set(key, [...(config.get(key) ?? []), line.slice(space + 1).trim()]);
  }
  return config;
}

function defaultKnownHosts(): string[] {
  return ['~/.ssh/known_hosts', '~/.ssh/known_hosts2'];
}

/** ssh_config(5), TOKENS. */
function expandTokens(text: string, tokens: Readonly<Record<string, string>>): string {
  return text.replaceAll(/%(.)/g, (whole, token: string) => tokens[token] ?? whole);
}

/** `~`, `%` tokens and `${VARIABLE}`. */
function expandPath(text: string, tokens: Readonly<Record<string, string>>): string {
  const expanded = expandTokens(text, tokens).replaceAll(/\$\{(\w+)\}/g, (whole, name: string) => process.env[name] ?? whole);
  return expanded === '~' || expanded.startsWith('~/') ? join(homedir(), expanded.slice(1)) : expanded;
}

function configError(code: string, fields: TargetFields, text: { message: string; hint: string }): SlipwayError {
  return new SlipwayError(text.message, { code, category: 'usage', where: { host: fields.name ?? fields.address }, hint: text.hint });
}

/**
 * Splits a list of paths, which `ssh -G` prints without quotes. A space is part of a path, as in a home directory, unless another path
 * starts after it or the text before it names an existing file.
 */
function pathsIn(printed: string | undefined): string[] | undefined {
  return printed?.split(/ (?=[/~%$])/).flatMap((part) => {
    const words = part.split(' ');
    return existsSync(part) || !existsSync(words[0]!) || existsSync(`${words[0]!}/`) ? [part] : words;
  });
}
