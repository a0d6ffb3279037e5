import { quote, type Shell } from '../base/quote.ts';
import { scriptOf } from '../base/scripts.ts';

/** What of a host the engine compares a plan with. Read in one script together with the facts. */
export interface HostState {
  files: Readonly<Record<string, FileState>>;
  directories: Readonly<Record<string, { mode: string; owner: string }>>;
  links: Readonly<Record<string, string>>;
  units: Readonly<Record<string, UnitState>>;
  users: readonly string[];
  sysctls: Readonly<Record<string, string>>;
  /** Commands that exist, as far as the facts asked. */
  commands: readonly string[];
  /** `NAME/VERSION` to content digest, for complete and unchanged deliveries only. */
  artefacts: Readonly<Record<string, string>>;
  /**
   * What was done here by earlier runs: step id to digest of what was wanted. Whoever looks later can tell what somebody changed behind our back
   * (drift) from what the cluster file wants otherwise since (pending changes).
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
  /** systemd is about to start it, or waits for what it needs: after a boot for instance. */
  starting?: boolean;
  needsReload: boolean;
  /** The unit file that systemd has read; /lib is told as /usr/lib. */
  path?: string | undefined;
  restarts: number;
  /** SLIPWAY_INPUTS of the running process. */
  digest: string | undefined;
  /** That process runs a program of ours whose file was replaced or deleted since. */
  replaced?: true;
}

/** Whether a unit runs, as every look at one tells it. */
export type UnitActivity = Pick<UnitState, 'loaded' | 'active' | 'starting' | 'restarts'>;

const DOWN = ['inactive', 'failed'];

/** Whether the unit runs. It goes on doing so when it is masked, or its file is gone. */
export const isUp = (unit: UnitActivity | undefined): boolean => unit?.active === 'active' || unit?.active === 'reloading';

/** Whether the host has the unit. One that was masked, or whose file is gone, runs on and is needed as before. */
export const isPresent = (unit: UnitActivity | undefined): boolean => unit?.loaded === true || isUp(unit);

/** A unit is enabled with its first start. That systemd has loaded it says less: a run may have been interrupted when it had written the file. */
export const wasStarted = (unit: UnitState | undefined): boolean => unit?.enabled === true;

/** Whether systemd knows the unit, and it neither runs nor is on its way up or down. */
export const isDown = (unit: UnitActivity | undefined): boolean => unit?.loaded === true && DOWN.includes(unit.active);

/** Whether the unit does not run and systemd is not about to start it, be it for lack of its file. */
export const staysDown = (unit: UnitActivity | undefined): boolean =>
  unit !== undefined && DOWN.includes(unit.active) && unit.starting !== true;

/**
 * Reads what `systemctl show` prints of several units, `Id` among their properties.
 *
 * @param more Reads what is wanted of a unit beside its activity.
 * @returns The units by their names.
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
  /** Directories and files whose contents we own: listed and hashed. */
  roots: readonly string[];
  /** Directories that are looked at, but not into. */
  directories: readonly string[];
  units: readonly string[];
  users: readonly string[];
  sysctls: readonly string[];
  /** Shell text by name; its output is the probe's value. These look at files and at systemd, and are run one after the other, behind state.sh. */
  probes: Readonly<Record<string, Shell>>;
  /** The same for what asks servers, which may be gone: they run side by side with all else. */
  questions: Readonly<Record<string, Shell>>;
}

/** What starts at boot. systemd's own UnitFileState may be from before our links, which it is not told of. */
export const WANTS = '/etc/systemd/system/multi-user.target.wants';

/** Where deliveries live on a host. */
export const OPT = '/opt/slipway';
/** Where the files of one artefact are on a host; delivery.sh puts them there. */
export const deliveredAt = ({ name, version }: { name: string; version: string }): string => `${OPT}/${name}/${version}`;
/** What has arrived but is not complete. */
export const INCOMING = `${OPT}/.incoming`;
/** Where a host keeps what it gives to others, as long as the run wants it to: archives by their digests. */
export const GIVING = `${OPT}/.giving`;
/** Where we remember what we did to a host. */
export const VAR = '/var/lib/slipway';
/** Where a change keeps what it replaces, until it ends. */
export const KEPT = `${VAR}/change`;
/** What was done, a line for each step: digest and id. The last one of an id counts. */
export const RECORD = `${VAR}/wanted`;
/** In the place of a digest: the step was done for the first time and put back, or was undone. */
export const NEVER = '0'.repeat(16);
/** Where what holds only until the next boot lives: locks, digests of oneshot units. */
export const RUN = '/run/slipway';

/** The shell function `s_runs_program PID`, for who reads the main process of a unit. */
export const runsProgram = (): Shell => scriptOf('engine/program');

const probing = ([name, text]: [string, Shell]): Shell => `s_probe() { ${text}\n}\ns_print_probe ${quote(name)}`;

/**
 * Shell text that prints a host's state as sections of lines, after what `before` prints. It does not exit, read standard input or change anything.
 * Its parts run side by side: each prints its own lines, and then, from a pipe, those of the next. A question prints none before it has them all, so that it
 * is not held up by who prints before it.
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
  const looks = [before, `${runsProgram()}${state}\n${probes.join('\n')}`]
    .filter((text) => text !== '')
    .map((text) => `(\n${text}\n) </dev/null`);
  const [last, ...earlier] = [...looks, ...questions].toReversed();
  const pipeline: Shell = [`{ ${last}\n}`, ...earlier.map((text) => `{ ${text}\ncat; }`)].join(' |\n');
  return `${scriptOf('engine/probe')}${pipeline}\necho '@end'\n`;
}

/** The inverse of inspectScript: takes the lines it printed, and the commands that the facts found. */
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
    artefacts: readArtefacts(section('opt'), section('manifest')),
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
  artefacts: {},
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

/** A manifest is `digest HEX` and, for each file, `SIZE MTIME NAME`: a file that changed since it was verified makes the delivery unknown. */
function readArtefacts(present: readonly string[], manifests: readonly string[]): Record<string, string> {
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
