import { chmod, mkdir, readdir, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { sha256Of } from '../base/digest.ts';
import { SlipwayError } from '../base/errors.ts';
import { exists } from '../base/files.ts';
import { programOf } from '../base/scripts.ts';
import { list } from '../base/words.ts';
import { run } from './command.ts';
import { removeTree, writeForAll } from './fs.ts';
import { unlessBusy, withLock } from './lock.ts';
import { imageRoot } from './paths.ts';
import { labSources, parseAptOptions, rewriteSources } from './sources.ts';

/** Increment this when `finish` changes, so that outdated images are not reused. */
const recipe = 9;

const partialSuffix = '.partial';

/** What an image is for: containers share the machine's kernel, virtual machines bring one. */
export interface ImageKind {
  release: string;
  vm?: boolean | undefined;
  /** Debian packages in addition to the base set. A different order gives a different image. */
  packages?: readonly string[] | undefined;
}

/** The packages of a typical server from a small hosting provider, without extras for Kubernetes. */
const basePackages = [
  ...['systemd', 'systemd-sysv', 'dbus', 'openssh-server', 'sudo', 'iproute2', 'iptables'],
  ...['ca-certificates', 'procps', 'kmod', 'zstd'],
];
/** A kernel, and the packages that Slipway would install, because unpacking them under CPU emulation takes over a minute. */
const vmPackages = ['linux-image-amd64', 'udev', 'haproxy', 'ipset', 'conntrack', 'nftables'];

/**
 * The directory of the root file system for a Debian release, made on first use from the mirror that this machine's own apt uses.
 * It is shared by hosts as the lower layer of their overlay and never written again.
 */
export async function image({ release, vm = false, packages = [] }: ImageKind, onProgress: (text: string) => void): Promise<string> {
  const sources = rewriteSources(await labSources(), release);
  const include = [...new Set([...basePackages, ...(vm ? vmPackages : []), ...packages])];
  const what = `${release}${vm ? ' for virtual machines' : ''}${packages.length > 0 ? ` with ${list(packages)}` : ''}`;
  const key = sha256Of(JSON.stringify({ recipe, packages: include, release, sources })).slice(0, 12);
  const directory = join(imageRoot(), `${release}${vm ? '-vm' : ''}-${key}`);
  if (await exists(directory)) return directory;
  const partial = `${directory}${partialSuffix}`;
  return withLock(`${directory}.lock`, { wait: true, what: `the image of ${what}` }, async () => {
    if (await exists(directory)) return directory;
    onProgress(`making the image of Debian ${what} (once, about a minute)`);
    try {
      await removeTree(partial);
      await bootstrap({ release, sources, include }, partial);
      await finish(partial);
      await rename(partial, directory);
    } finally {
      await removeTree(partial);
    }
    return directory;
  });
}

/** Removes partial images that a killed run left behind, except those that another run is building. */
export async function removePartialImages(): Promise<void> {
  const names = (await exists(imageRoot())) ? await readdir(imageRoot()) : [];
  const unfinished = names.flatMap((name) => /^(.+)\.(?:partial|lock)$/.exec(name)?.[1] ?? []);
  for (const name of new Set(unfinished)) {
    const directory = join(imageRoot(), name);
    await unlessBusy(`${directory}.lock`, () => removeTree(directory + partialSuffix));
  }
}

interface Bootstrap {
  release: string;
  sources: readonly string[];
  include: readonly string[];
}

async function bootstrap({ release, sources, include }: Bootstrap, directory: string): Promise<void> {
  const inherited = parseAptOptions(await run('apt-config', ['dump']));
  const args = ['--mode=root', '--variant=minbase', '--skip=cleanup/apt/lists'];
  const options = ['Acquire::GzipIndexes "true"', 'Acquire::Languages "none"', ...inherited].map((option) => `--aptopt=${option}`);
  // mmdebstrap mounts /dev/shm, /proc and /sys in the image. Separate namespaces ensure that its mounts and children end with it.
  const apart = ['--mount', '--pid', '--fork', '--kill-child', '--mount-proc', 'mmdebstrap'];
  try {
    await run('unshare', [...apart, ...args, ...options, `--include=${include.join(',')}`, release, directory, ...sources], {
      bound: true,
    });
  } catch (cause) {
    throw new SlipwayError(`the image of Debian ${release} could not be made`, {
      code: 'LAB_IMAGE_FAILED',
      category: 'failed',
      evidence: cause instanceof SlipwayError ? cause.evidence : undefined,
      hint: 'Its packages come from SLIPWAY_LAB_MIRROR, or else from the Debian mirror in the apt sources of this machine: check that it responds (`apt-get update`) and has every package given with --package.',
      cause,
    });
  }
}

/** Turns a root file system into a host image: no machine identity, networking by systemd-networkd, and no timers. */
async function finish(root: string): Promise<void> {
  await chmod(root, 0o755);
  await writeForAll(root, 'etc/systemd/system/lab-mounts.service', programOf('lab/mounts.service'));
  await mkdir(join(root, 'usr/lib/slipway-lab'), { recursive: true });
  await writeFile(join(root, 'usr/lib/slipway-lab/mounts'), programOf('lab/mounts.sh'), { mode: 0o755 });
  // Every installed Debian has it; without it each login is an error in the journal.
  await writeForAll(root, 'etc/default/locale', 'LANG=C.UTF-8\n');
  await rm(join(root, 'etc/machine-id'), { force: true });
  await rm(join(root, 'etc/resolv.conf'), { force: true });
  const script = [
    'rm -f "$1"/etc/ssh/ssh_host_*',
    'systemctl --root="$1" --quiet enable lab-mounts.service systemd-networkd.service ssh.service',
    // apt's timers take its locks at random times, and dpkg's timer writes files at midnight.
    'for timer in "$1"/lib/systemd/system/*.timer; do systemctl --root="$1" --quiet mask "${timer##*/}"; done',
    'systemctl --root="$1" --quiet mask systemd-networkd-wait-online.service console-getty.service',
    '[ ! -e "$1"/lib/systemd/system/haproxy.service ] || systemctl --root="$1" --quiet disable haproxy.service',
    'install -d -m 0700 "$1"/root/.ssh',
    // Build apt's package cache, which any host that has run apt has. Building it takes longer than installing a package.
    'chroot "$1" apt-get -qq check',
    // Otherwise the first boot sees a newer /usr and rebuilds caches.
    'touch "$1"/usr "$1"/etc/.updated "$1"/var/.updated',
  ].join('\n');
  await run('sh', ['-euc', script, 'finish', root]);
}
