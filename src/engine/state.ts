import { quote, type Shell } from '../base/quote.ts';
import { scriptOf } from '../base/scripts.ts';

/** The state of a host that the engine compares with the desired state. Read by the same script as the facts. */
export interface HostState {
  files: Readonly<Record<string, FileState>>;
  directories: Readonly<Record<string, { mode: string; owner: string }>>;
  links: Readonly<Record<string, string>>;
  units: Readonly<Record<string, UnitState>>;
  users: readonly string[];
  sysctls: Readonly<Record<string, string>>;
  /** The commands that exist, among those that the facts script checks. */
  commands: readonly string[];
  /** `NAME/VERSION` to content digest, for complete and unchanged deliveries only. */
  artifacts: Readonly<Record<string, string>>;
  /**
   * What earlier runs applied: the digest of the desired state, by step id. It distinguishes changes made outside Slipway (drift) from
   * later edits of the cluster file (pending changes).
   */
  recorded: Readonly<Record<string, string>>;
  /** Output of the probes that were asked for, trimmed and without empty lines. */
  probes: Readonly<Record<string, string>>;
}

export interface FileState {
  sha256: string;
  mode: string;
  owner: string;
}

export interface UnitState {
  loaded: boolean;
  masked?: boolean;
  enabled: boolean;
  active: string;
  /** systemd is starting the unit or waiting for its dependencies, for instance after a boot. */
  starting?: boolean;
  needsReload: boolean;
  /** The unit file that systemd has loaded. /lib is reported as /usr/lib. */
  path?: string | undefined;
  restarts: number;
  /** SLIPWAY_INPUTS of the running process. */
  digest: string | undefined;
  /** The process runs a Slipway-managed binary that has since been replaced or deleted. */
  replaced?: true;
}

/** The fields that every query of a unit returns. */
export type UnitActivity = Pick<UnitState, 'loaded' | 'active' | 'starting' | 'restarts'>;

const DOWN = ['inactive', 'failed'];

/** Whether the unit is running. It keeps running when it is masked or its file is deleted. */
export const isUp = (unit: UnitActivity | undefined): boolean => unit?.active === 'active' || unit?.active === 'reloading';

/** Whether the host has the unit. A running unit counts even if it is masked or its file is deleted. */
export const isPresent = (unit: UnitActivity | undefined): boolean => unit?.loaded === true || isUp(unit);

/** A unit is enabled when it is first started. Being loaded proves less: a run may have been interrupted after writing the file. */
export const wasStarted = (unit: UnitState | undefined): boolean => unit?.enabled === true;

/** Whether the unit is loaded, and is neither running, starting nor stopping. */
export const isDown = (unit: UnitActivity | undefined): boolean => unit?.loaded === true && DOWN.includes(unit.active);

/** Whether the unit is stopped and systemd is not about to start it. Includes a unit whose file is missing. */
export const staysDown = (unit: UnitActivity | undefined): boolean =>
  unit !== undefined && DOWN.includes(unit.active) && unit.starting !== true;

/**
 * Parses `systemctl show` output for several units. The properties must include `Id`.
 *
 * @param more Extracts additional fields from a unit's properties.
 * @returns The units by name.
 */
export function readUnits<T>(text: string, more: (properties: Readonly<Record<string, string>>) => T): Record<string, UnitActivity & T> {
  const units: Record<string, UnitActivity & T> = {};
  for (const block of text.split('\n\n')) {
    const value = Object.fromEntries(
      block.split('\n').map((line) => [line.slice(0, line.indexOf('=')), line.slice(line.indexOf('=') + 1)]),
    );
    if (!value['Id']) continue;
    units[value['Id']] = {
      loaded: value['LoadState'] === 'loaded',
      active: value['ActiveState'] ?? 'unknown',
      starting: value['ActiveState'] === 'activating' || Number(value['Job'] ?? 0) > 0,
      restarts: Number(value['NRestarts'] ?? 0),
      ...more(value),
    };
  }
  return units;
}

export interface InspectRequest {
  /** Directories and files whose contents Slipway manages. They are listed and hashed. */
  roots: readonly string[];
  /** Directories that are inspected without their contents. */
  directories: readonly string[];
  units: readonly string[];
  users: readonly string[];
  sysctls: readonly string[];
  /** Shell text by name; its output is the probe's value. Probes inspect files and systemd, and run sequentially after state.sh. */
  probes: Readonly<Record<string, Shell>>;
  /** Probes that query servers, which may be down. They run in parallel with everything else. */
  questions: Readonly<Record<string, Shell>>;
}

/** The links to units that start at boot. systemd's UnitFileState can be stale, because Slipway creates links without notifying it. */
export const WANTS = '/etc/systemd/system/multi-user.target.wants';

/** Where delivered artifacts are stored on a host. */
export const OPT = '/opt/slipway';
/** Where the files of one artifact are on a host; delivery.sh puts them there. */
export const deliveredAt = ({ name, version }: { name: string; version: string }): string => `${OPT}/${name}/${version}`;
/** Where incomplete deliveries are stored. */
export const INCOMING = `${OPT}/.incoming`;
/** Where a host stores the archives that it serves to other hosts during a run, named by digest. */
export const GIVING = `${OPT}/.giving`;
/** Where Slipway records what it did to a host. */
export const VAR = '/var/lib/slipway';
/** Where a change saves the files that it replaces, until it ends. */
export const KEPT = `${VAR}/change`;
/** The record of applied steps, one `DIGEST ID` line each. The last line for an id wins. */
export const RECORD = `${VAR}/wanted`;
/** A placeholder digest for a step that was rolled back after its first run, or was undone. */
export const NEVER = '0'.repeat(16);
/** State that lasts only until the next boot: locks, and the digests of oneshot units. */
export const RUN = '/run/slipway';

/** Defines the shell function `s_runs_program PID`, for scripts that inspect a unit's main process. */
export const runsProgram = (): Shell => scriptOf('engine/program');

const probing = ([name, text]: [string, Shell]): Shell => `s_probe() { ${text}\n}\ns_print_probe ${quote(name)}`;

/**
 * Shell text that prints a host's state in sections, after the output of `before`. It does not exit, read standard input or change
 * anything.
 * Its parts run in parallel as a pipeline: each prints its own lines and then copies those of the next. A question buffers its output until
 * it is complete, so that earlier parts do not block it.
 */
export function inspectScript(request: InspectRequest, before: Shell = ''): string {
  const questions = Object.entries(request.questions).map(probing);
  const probes = Object.entries(request.probes).map(probing);
  const state = scriptOf('engine/state', {
    ROOTS: request.roots,
    DIRECTORIES: request.directories,
    UNITS: request.units,
    USERS: request.users,
    SYSCTLS: request.sysctls.map((key) => key.replaceAll('.', '/')),
    WANTS,
    OPT,
    RECORD,
  });
  const inspections = [before, `${runsProgram()}${state}\n${probes.join('\n')}`]
    .filter((text) => text !== '')
    .map((text) => `(\n${text}\n) </dev/null`);
  const [last, ...earlier] = [...inspections, ...questions].toReversed();
  const pipeline: Shell = [`{ ${last}\n}`, ...earlier.map((text) => `{ ${text}\ncat; }`)].join(' |\n');
  return `${scriptOf('engine/probe')}${pipeline}\necho '@end'\n`;
}

/** Parses the output of inspectScript. `commands` are those that the facts script found. */
export function parseState(output: string, commands: readonly string[]): HostState {
  const sections = split(output);
  const section = (name: string): string[] => sections.get(name) ?? [];
  const digests = readDigests(section('digests'));

  const files: Record<string, FileState> = {};
  const directories: Record<string, { mode: string; owner: string }> = {};
  const links: Record<string, string> = {};
  const hashes = new Map(section('hash').map((line) => [line.slice(66), line.slice(0, 64)]));
  for (const line of section('list')) {
    const match = /^(\w) (\d+) (\S+) (.*)\t([^\t]*)$/.exec(line);
    if (!match) continue;
    const [, type, digits, owner, path, target] = match as unknown as [string, string, string, string, string, string];
    const mode = digits.padStart(4, '0');
    if (type === 'l') links[path] = target;
    else if (type === 'd') directories[path] = { mode, owner };
    else files[path] = { mode, owner, sha256: hashes.get(path) ?? '' };
  }

  const units = readUnits(section('units').join('\n'), (value) => ({
    masked: value['LoadState'] === 'masked',
    enabled: links[`${WANTS}/${value['Id']}`] !== undefined,
    needsReload: value['NeedDaemonReload'] === 'yes',
    path: value['FragmentPath']?.replace(/^\/lib\//, '/usr/lib/'),
    digest: digests.get(`/proc/${value['MainPID']}/environ`),
    ...(section('replaced').includes(`/proc/${value['MainPID']}/exe`) && { replaced: true as const }),
  }));

  return {
    files,
    directories,
    links,
    units,
    users: section('users'),
    sysctls: Object.fromEntries(
      section('sysctls').map((line) => [line.slice(0, line.indexOf('=')).replaceAll('/', '.'), line.slice(line.indexOf('=') + 1).trim()]),
    ),
    commands,
    recorded: readRecord(section('record')),
    artifacts: readArtifacts(section('opt'), section('manifest')),
    probes: Object.fromEntries(
      [...sections]
        .filter(([name]) => name.startsWith('probe '))
        .map(([name, lines]) => [
          name.slice(6),
          lines
            .map((l) => l.slice(1))
            .join('\n')
            .trim(),
        ]),
    ),
  };
}

export const emptyState: HostState = {
  files: {},
  directories: {},
  links: {},
  units: {},
  users: [],
  sysctls: {},
  commands: [],
  artifacts: {},
  recorded: {},
  probes: {},
};

function split(output: string): Map<string, string[]> {
  const sections = new Map<string, string[]>();
  let lines: string[] = [];
  for (const line of output.split('\n')) {
    if (line.startsWith('@')) sections.set(line.slice(1), (lines = []));
    else if (line !== '' || lines.length > 0) lines.push(line);
  }
  for (const list of sections.values()) while (list.at(-1) === '') list.pop();
  return sections;
}

function readRecord(lines: readonly string[]): Record<string, string> {
  const last = new Map(lines.map((line) => [line.slice(17), line.slice(0, 16)]));
  return Object.fromEntries([...last].filter(([, digest]) => digest !== NEVER));
}

function readDigests(lines: readonly string[]): Map<string, string> {
  const digests = new Map<string, string>();
  for (const line of lines) {
    const match = /^(.*):(?:SLIPWAY_INPUTS=)?([0-9a-f]+)$/.exec(line);
    if (match) digests.set(match[1]!, match[2]!);
  }
  return digests;
}

/**
 * A manifest is `digest HEX` and, for each file, `SIZE MTIME NAME`: a file that changed since it was verified makes the delivery unknown.
 */
function readArtifacts(present: readonly string[], manifests: readonly string[]): Record<string, string> {
  const seen = new Set(present);
  const result: Record<string, string> = {};
  const broken = new Set<string>();
  for (const line of manifests) {
    const match = new RegExp(`^${OPT}/([^/]+/[^/]+)/\\.manifest (?:digest ([0-9a-f]{64})|(\\d+) (\\S+) (\\S+))$`).exec(line);
    if (!match) continue;
    const [, key, digest, size, time, name] = match;
    if (digest) result[key!] = digest;
    else if (!seen.has(`${key}/${name} ${size} ${time}`)) broken.add(key!);
  }
  for (const key of broken) delete result[key];
  return result;
}
