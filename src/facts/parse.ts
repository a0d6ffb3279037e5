import { SlipwayError } from '../base/errors.ts';
import { UPSTREAM_RESOLV_CONF, RESOLV_CONF } from '../base/resolver.ts';
import type { ClusterTraces, Facts } from './facts.ts';
import { readAddresses, readAllowList, readChains, readDetours, readLinks, readRoute, readRoutes, readSockets } from './network-output.ts';
import { address, hostnameOf, isInterfaceName, printable, wholeNumber, word } from './values.ts';

// These are Maps because the host supplies the key, and a plain object would have a value for `constructor`.
const architectures = new Map(Object.entries({ x86_64: 'amd64', aarch64: 'arm64', armv7l: 'arm', i686: '386' }));
/** The architecture of a 32-bit userland on a 64-bit kernel, as in Raspberry Pi OS. */
const narrowArchitectures = new Map(Object.entries({ x86_64: '386', aarch64: 'arm' }));
const selinuxModes = new Map(Object.entries({ '1': 'enforcing', '0': 'permissive' } as const));

/** Whether this line carries the host's clock. Its arrival time is the `operatorClock` for parseFacts. */
export function isClockLine(line: string): boolean {
  return line.startsWith('@facts clock ');
}

/**
 * Parses the part of a script's output that factsScript printed. `operatorClock` is in milliseconds since 1970, and `host` is the name used
 * in errors. Host output is untrusted: invalid names, addresses and numbers are dropped.
 * Throws FACTS_INCOMPLETE when the part is missing or truncated, and HOST_NAME_INVALID (refused) for an invalid hostname.
 */
export function parseFacts(stdout: string, operatorClock: number, host?: string): Facts {
  const sections = split(printable(stdout));
  const section = (name: string): readonly string[] => sections.get(name) ?? [];
  const values = keyed(section('values'), ' ');
  const files = keyed(section('files'), ':');
  const os = readOs(section('os'));
  const features = new Set(
    section('features')
      .filter((line) => line.endsWith(' yes'))
      .map((line) => line.slice(0, -4)),
  );
  const container = files.get('/run/systemd/container');
  const commands = section('commands');
  const chains = readChains(section('chains'));
  const saved = /^saved (\/[\w./]{1,100})$/m.exec(section('chains').join('\n'))?.[1];
  const services = readServices(section('services'));
  const present = commands.includes('iptables');
  const memory = keyed(section('memory'), ':');
  const kib = (key: string): number => wholeNumber(memory.get(key)?.replace(/ kB$/, '')) * 1024;
  const machine = values.get('arch') ?? '';
  const version = values.get('iptables') ?? '';
  const leftovers = section('leftovers').map((line) => ({ of: line.slice(0, line.indexOf(' ')), path: line.slice(line.indexOf(' ') + 1) }));

  return {
    hostname: hostnameOf(readHostname(section('files')), host),
    os,
    arch: (values.get('bits') === '32' ? narrowArchitectures.get(machine) : undefined) ?? architectures.get(machine) ?? word(machine),
    kernel: word(values.get('kernel')),
    init: files.get('/proc/1/comm') ?? '',
    systemdVersion: Number(/^systemd (\d+)/.exec(values.get('systemd') ?? '')?.[1] ?? 0),
    machineId: word(files.get('/etc/machine-id')),
    productUuid: container === undefined ? files.get('/sys/class/dmi/id/product_uuid')?.toLowerCase() : undefined,
    bootId: [
      files.get('/proc/sys/kernel/random/boot_id') ?? '',
      ...(container === undefined ? [] : [startTime(files.get('/proc/1/stat') ?? '')]),
    ].join('/'),
    uptime: readUptime(files),
    container,
    cpus: Math.max(1, wholeNumber(values.get('cpus'))),
    memory: { total: kib('MemTotal'), available: kib('MemAvailable') },
    disks: readDisks(section('disks')),
    moved: section('disks').flatMap((line) => {
      const [, path, link, to] = /^moved (\/\S+) (\/\S+) (\/.*)$/.exec(line) ?? [];
      return path === undefined ? [] : [{ path, link: link!, to: to! }];
    }),
    unmounted: section('disks').flatMap((line) => /^unmounted (\/\S+)$/.exec(line)?.[1] ?? []),
    changedBy: word(files.get('/var/lib/slipway/version')) || undefined,
    clock: { host: readClock(sections.get('clock')?.[0] ?? ''), operator: operatorClock },
    interfaces: readLinks(section('link'), readAddresses(section('address'))),
    routes: readRoutes(section('route')),
    routesTo: Object.fromEntries(
      section('ways').flatMap((line) => {
        const [, peer, way] = /^to (\S+) (.*)$/.exec(line) ?? [];
        const known = address(peer);
        return known === undefined ? [] : [[known, readRoute(way!)]];
      }),
    ),
    ...(section('detours').length === 0 ? {} : { detours: readDetours(section('detours')) }),
    swap: section('swaps')
      .slice(1)
      .map((line) => {
        const words = line.split(/\s+/);
        return { device: words[0]!, size: wholeNumber(words[2]) * 1024 };
      }),
    boot: readBoot(section('boot')),
    networkManagers: (['NetworkManager', 'systemd-networkd'] as const).filter((name) => services.has(name)),
    kernelFeatures: {
      cgroup: values.get('cgroup') === '2' ? 2 : 1,
      cgroupControllers: readControllers(section('cgroups'), files.get('/sys/fs/cgroup/cgroup.controllers')),
      overlay: features.has('overlay'),
      vxlan: features.has('vxlan'),
      bridgeNetfilter: features.has('bridge'),
      wireguard: features.has('wireguard'),
      ipvs: features.has('ipvs'),
      nftables: features.has('nftables'),
      tun: features.has('tun'),
      unloaded: section('features').flatMap((line) => (line.startsWith('unloaded ') ? [line.slice(9)] : [])),
      barred: section('features').flatMap((line) => {
        const [, module, file] = /^barred (\w+) ([\w./-]{1,300})$/.exec(line) ?? [];
        return module === undefined ? [] : [{ module, file: file! }];
      }),
      zfs: word(files.get('/sys/module/zfs/version')) || undefined,
      conntrackWritable: features.has('conntrack'),
      oomScoreAdjNegative: features.has('oom'),
      inotifyInstances: wholeNumber(files.get('/proc/sys/fs/inotify/max_user_instances')),
      lacks: (['sysctls', 'kmsg'] as const).filter((what) => section('features').includes(`lacks ${what}`)),
      unfilteredBridges: section('features')
        .map((line) => /^unfiltered (.*)$/.exec(line)?.[1])
        .filter(isInterfaceName),
    },
    iptables: {
      present,
      mode: !present
        ? 'unknown'
        : version.includes('nf_tables')
          ? 'nft'
          : /legacy|^iptables v1\.[0-7]\./.test(version)
            ? 'legacy'
            : 'unknown',
      version: /v(\d[\d.]*)/.exec(version)?.[1] ?? '',
      forwardPolicy: chains.forwardPolicy ?? (present || commands.includes('nft') ? 'ACCEPT' : 'unknown'),
    },
    firewall: {
      firewalld: services.has('firewalld'),
      ufw: services.has('ufw-enabled') && commands.includes('ufw'),
      docker: services.has('docker') || commands.includes('dockerd'),
      nftablesService: services.has('nftables'),
      dropChains: chains.drop,
      ...(section('chains').includes('legacy drops') ? { legacyDrops: true } : {}),
      ...(saved === undefined ? {} : { saved }),
      ...(section('admitted').length === 0 ? {} : { admitted: readAllowList(section('admitted')) }),
    },
    fapolicyd: services.has('fapolicyd') && !services.has('fapolicyd-rules'),
    sudoRecords: values.has('sudo'),
    selinux: selinuxModes.get(files.get('/sys/fs/selinux/enforce') ?? '') ?? 'disabled',
    listening: readSockets(section('sockets')),
    resolvConf: readResolv(section('resolv')),
    commands,
    cgroupDriver: (['systemd', 'cgroupfs'] as const).find((driver) => driver === values.get('driver')),
    containerdBeside: isBeside(section('cluster'), leftovers),
    cluster: readCluster(section('cluster')),
    recordsVersion: readRecordsVersion(section('cluster')),
    leftovers,
  };
}

/** Once installed, Slipway's containerd keeps its location, even if another containerd was added or removed since. */
function isBeside(recorded: readonly string[], leftovers: Facts['leftovers']): boolean {
  const ours = recorded.find((line) => line.includes('containerd.service'));
  return ours === undefined ? leftovers.some(({ of }) => of === 'containerd') : ours.includes('slipway-');
}

function readRecordsVersion(lines: readonly string[]): number | undefined {
  const [version] = lines.flatMap((line) => /^"version" *: *(\d{1,9})$/.exec(line)?.[1] ?? []);
  return version === undefined ? undefined : Number(version);
}

function readCluster(lines: readonly string[]): ClusterTraces | undefined {
  const first = (pattern: RegExp): string | undefined => lines.map((line) => pattern.exec(line)?.[1]).find((found) => found !== undefined);
  const traces = {
    name: first(/^"cluster" *: *"([\w.-]{1,253})"$/),
    host: first(/^"host" *: *"([\w.-]{1,253})"$/),
    id: first(/^id ([0-9a-f]{32})$/),
    authority: first(/^authority ([0-9a-f]{64}) /),
  };
  if (Object.values(traces).every((value) => value === undefined)) return undefined;
  // Other installers use the same unit names, so the address alone is not a trace of a cluster.
  return { ...traces, address: address(first(/^--[a-z-]+=(?:https:\/\/)?([\d.]+)$/)) };
}

function split(stdout: string): Map<string, string[]> {
  const sections = new Map<string, string[]>();
  let lines: string[] | undefined;
  for (const line of stdout.split('\n')) {
    const [, name, rest] = /^@facts (\S+)(?: (.*))?$/.exec(line) ?? [];
    if (name === 'end') return sections;
    if (name !== undefined && (lines !== undefined || name === 'begin')) sections.set(name, (lines = rest ? [rest] : []));
    else if (line !== '') lines?.push(line);
  }
  throw new SlipwayError(lines === undefined ? 'the host printed no facts' : 'the facts from the host are incomplete', {
    code: 'FACTS_INCOMPLETE',
    category: 'failed',
    evidence: stdout.slice(-500),
    hint: 'Run the same command again; if it fails again, look for a shell profile, a restricted shell or a full process table on the host.',
  });
}

function keyed(lines: readonly string[], separator: string): Map<string, string> {
  return new Map(
    lines.flatMap((line) => {
      const at = line.indexOf(separator);
      return at < 1 ? [] : [[line.slice(0, at), line.slice(at + 1).trim()]];
    }),
  );
}

/** A hostname may contain newlines, so all of its lines are read, not only the last. */
function readHostname(files: readonly string[]): string {
  const file = '/proc/sys/kernel/hostname:';
  return files
    .filter((line) => line.startsWith(file))
    .map((line) => line.slice(file.length))
    .join('\n');
}

/** sysctl.d(5): `FILE:LINE:KEY = VALUE`. The key uses slashes or dots, and a leading `-` marks it as optional. */
function readBoot(lines: readonly string[]): Facts['boot'] {
  return {
    sysctls: lines.flatMap((line) => {
      const [, place, setting = ''] = /^(\/[^:]+:\d+):(.*)$/.exec(line) ?? [];
      const at = setting.indexOf('=');
      if (place === undefined || at < 1) return [];
      const key = setting.slice(0, at).trim().replace(/^-/, '').replaceAll('/', '.');
      return [{ place, key, value: setting.slice(at + 1).trim() }];
    }),
    swapServices: lines.flatMap((line) => (line.startsWith('swap ') ? [word(line.slice(5))] : [])),
    cloudInit: lines.includes('cloud-init'),
    selinux: lines.includes('selinux'),
  };
}

/** os-release(5): shell assignments with optional quotes. */
function readOs(lines: readonly string[]): Facts['os'] {
  const value = new Map(
    [...keyed(lines, '=')].map(([key, text]) => [key, text.replace(/^(["'])(.*)\1$/, '$2').replaceAll(/\\(["'$`\\])/g, '$1')]),
  );
  return {
    id: word(value.get('ID') ?? 'linux').toLowerCase(),
    versionId: word(value.get('VERSION_ID')),
    prettyName: value.get('PRETTY_NAME') ?? value.get('NAME') ?? 'Linux',
    like: (value.get('ID_LIKE') ?? '').toLowerCase().split(' ').filter(Boolean),
  };
}

/** Field 22 of proc_pid_stat(5), counted from the end of the command name, which may contain spaces. */
function startTime(stat: string): string {
  return stat.slice(stat.lastIndexOf(')') + 2).split(' ')[19] ?? '';
}

/**
 * Subtracts the start time of process 1, because a container is younger than its kernel. That time is in hundredths of a second (USER_HZ):
 * proc_pid_stat(5).
 */
function readUptime(files: ReadonlyMap<string, string>): number | undefined {
  const seconds = Number.parseFloat(files.get('/proc/uptime') ?? '') - Number.parseInt(startTime(files.get('/proc/1/stat') ?? '')) / 100;
  return seconds >= 0 ? seconds : undefined;
}

/** Converts the output of `date +%s%N` to milliseconds. busybox omits the fraction. */
function readClock(text: string): number {
  const [, digits = '0'] = /^(\d+)/.exec(text) ?? [];
  return Number(digits.slice(0, 13).padEnd(13, '0'));
}

function readDisks(lines: readonly string[]): Facts['disks'] {
  const words = lines.map((line) => line.split(' '));
  const mounts = words.filter(([kind]) => kind === 'mount').map(([, path, type, ...options]) => ({ path: path!, type: type!, options }));
  return words.flatMap(([kind, path, existing]) => {
    if (kind !== 'path') return [];
    const size = words.find((line) => line[0] === 'size' && line[1] === existing);
    if (size === undefined) return [];
    const [block, free, total] = size.slice(2, 5).map(wholeNumber) as [number, number, number];
    // The longest matching mount point wins, and among equals the last: a later mount hides an earlier one.
    const mount = mounts
      .filter((m) => m.path === '/' || existing === m.path || existing!.startsWith(`${m.path}/`))
      .reduce<(typeof mounts)[number] | undefined>(
        (best, m) => (best === undefined || m.path.length >= best.path.length ? m : best),
        undefined,
      );
    return [
      {
        path: path!,
        free: block * free,
        total: block * total,
        type: mount?.type,
        readOnly: mount?.options.includes('ro') ?? false,
        noexec: mount?.options.includes('noexec') ?? false,
      },
    ];
  });
}

function readControllers(version1: readonly string[], version2: string | undefined): string[] {
  if (version2 !== undefined) return version2.split(' ').filter(Boolean);
  return version1.filter((line) => /^\w+\s+\d+\s+\d+\s+1$/.test(line)).map((line) => line.split(/\s+/)[0]!);
}

/** The services that are enabled or active. `ufw-enabled` comes from ufw's own setting, because its unit runs even when ufw is off. */
function readServices(lines: readonly string[]): Set<string> {
  const found = new Set<string>();
  for (const line of lines) {
    const [, name] = /^(\S+) (?:enabled|active|reloading)$/.exec(line) ?? [];
    if (name !== undefined) found.add(name);
    else if (/^ENABLED=["']?yes/.test(line)) found.add('ufw-enabled');
  }
  return found;
}

function readResolv(lines: readonly string[]): Facts['resolvConf'] {
  const files = new Map<string, string[]>();
  let current: string[] = [];
  for (const line of lines) {
    if (line.startsWith('file ')) files.set(line.slice(5), (current = []));
    else current.push(...[address(line.trim().split(/\s+/)[1])].filter((server) => server !== undefined));
  }
  const own = files.get(RESOLV_CONF) ?? [];
  const stub = own.length > 0 && own.every((server) => server === '127.0.0.53' || server === '127.0.0.54');
  if (stub && files.has(UPSTREAM_RESOLV_CONF)) return { path: UPSTREAM_RESOLV_CONF, nameservers: files.get(UPSTREAM_RESOLV_CONF)! };
  return { path: RESOLV_CONF, nameservers: own, ...(files.has(RESOLV_CONF) ? {} : { missing: true }) };
}
