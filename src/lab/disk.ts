import { randomBytes } from 'node:crypto';
import { chmod, mkdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { programOf } from '../base/scripts.ts';
import { run } from './command.ts';
import { copyDisk, writeForAll } from './fs.ts';
import { hostRoot } from './paths.ts';
import type { LabHostRecord, LabRecord } from './record.ts';
import { resolvConf } from './services.ts';

export interface DiskOptions {
  /** The login key, as a line for authorized_keys. */
  publicKey: string;
  /** The sudo password of the lab user. If undefined, sudo needs none. */
  sudoPassword?: string | undefined;
}

/** The size in mke2fs notation. The file is sparse. */
const VM_DISK_SIZE = '12G';

/** Debian's default host keys, but with a smaller RSA key: generating 3072 bits takes longer than the rest of a host's startup. */
const hostKeys = [['rsa', '-b', '2048'], ['ecdsa'], ['ed25519']] as const;

/**
 * Creates a host's persistent disk: the upper overlay layer with the host's identity, and a separate /var. Returns the host's lines for
 * known_hosts.
 */
export async function makeDisk(lab: LabRecord, host: LabHostRecord, options: DiskOptions): Promise<string[]> {
  const directory = hostRoot(lab.name, host.name);
  const upper = join(directory, 'upper');
  const keyFile = (type: string): string => join(upper, `etc/ssh/ssh_host_${type}_key`);
  for (const name of ['root', 'work', 'upper/etc/ssh']) await mkdir(join(directory, name), { recursive: true });
  for (const [path, text] of Object.entries(await identity(lab, host, options))) await writeForAll(upper, path, text);
  // The mode of a directory in the upper layer overrides its mode in the image.
  for (const [path, mode] of [
    ['.', 0o755],
    ['etc/ssh', 0o755],
    ['root', 0o700],
    ['root/.ssh', 0o700],
  ] as const)
    await chmod(join(upper, path), mode);
  await Promise.all([
    copyDisk([join(host.image, 'var')], join(directory, 'var')),
    ...hostKeys.map(([type, ...size]) =>
      run('ssh-keygen', ['-q', '-N', '', '-C', `root@${host.name}`, '-t', type, ...size, '-f', keyFile(type)], { bound: true }),
    ),
  ]);
  if (lab.user !== 'root') await makeUser(lab, host, options);
  const keys = await Promise.all(
    ['rsa', 'ecdsa', 'ed25519'].map((type) => readFile(join(upper, `etc/ssh/ssh_host_${type}_key.pub`), 'utf8')),
  );
  if (host.vm === true) await makeVmDisk(lab, host);
  return keys.map((key) => [host.address, ...key.trim().split(' ').slice(0, 2)].join(' '));
}

async function identity(lab: LabRecord, host: LabHostRecord, options: DiskOptions): Promise<Record<string, string>> {
  return {
    'etc/hostname': `${host.name}\n`,
    'etc/hosts': `127.0.0.1\tlocalhost\n127.0.1.1\t${host.name}\n::1\tlocalhost ip6-localhost ip6-loopback\n`,
    'etc/machine-id': `${randomBytes(16).toString('hex')}\n`,
    'etc/resolv.conf': lab.offline ? '' : await resolvConf(),
    ...(host.vm === true
      ? { 'etc/fstab': '/dev/vda / ext4 defaults 0 1\n' }
      : { 'etc/systemd/system/lab-mounts.service.d/no-swap.conf': programOf('lab/no-swap.conf') }),
    'etc/systemd/network/10-host0.network': `[Match]
Name=${host.vm === true ? 'eth0' : 'host0'}

[Network]
Address=${host.address}/24
Gateway=${lab.gateway}
LinkLocalAddressing=no
IPv6AcceptRA=no
`,
    'root/.ssh/authorized_keys': options.publicKey,
  };
}

/** Creates a user who can log in with the lab's key and use sudo, as on a rented server. Uses the host's own tools. */
async function makeUser(lab: LabRecord, host: LabHostRecord, options: DiskOptions): Promise<void> {
  const script = programOf('lab/make-user.sh');
  const { sudoPassword } = options;
  await withRoot(lab, host, {
    script,
    args: [lab.user, sudoPassword === undefined ? 'none' : 'password'],
    input: sudoPassword === undefined ? undefined : `${lab.user}:${sudoPassword}\n`,
  });
}

/** Converts the host's container layers into a disk image for a virtual machine. */
async function makeVmDisk(lab: LabRecord, host: LabHostRecord): Promise<void> {
  const script = `
    mke2fs -q -F -t ext4 -d "$1/root" "$1/disk.img" ${VM_DISK_SIZE}
    umount "$1/root/var" "$1/root"
    rm -rf "$1/upper" "$1/work" "$1/var" "$1/root"`;
  await withRoot(lab, host, { script });
}

interface RootScript {
  /** Receives the host's directory as $1, its image as $2, and then `args`. */
  script: string;
  args?: readonly string[];
  input?: string | undefined;
}

/** Runs a script with the host's file system mounted at `root` in its directory, in a temporary mount namespace. */
async function withRoot(lab: LabRecord, host: LabHostRecord, { script, args = [], input }: RootScript): Promise<void> {
  const mounts = `
    mount -t overlay overlay -o "lowerdir=$2,upperdir=$1/upper,workdir=$1/work" "$1/root"
    mount --bind "$1/var" "$1/root/var"`;
  const words = [
    '--mount',
    '--propagation',
    'slave',
    'sh',
    '-euc',
    `${mounts}\n${script}`,
    'root',
    hostRoot(lab.name, host.name),
    host.image,
    ...args,
  ];
  await run('unshare', words, { input, bound: true });
}
