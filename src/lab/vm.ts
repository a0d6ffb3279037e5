import { createHash } from 'node:crypto';
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { SlipwayError } from '../base/errors.ts';
import { sh } from '../base/quote.ts';
import { attempt } from './command.ts';
import { hostLink } from './layout.ts';
import { withLock } from './lock.ts';
import { kvmFile } from './paths.ts';
import type { Power } from './supervisor.ts';

const MEMORY_MIB = 3072;
const PROCESSORS = 2;

/** The time limit for the KVM test boot, in milliseconds. Even under emulation, a kernel without a disk panics within seconds. */
const SMOKE_TEST_MS = 30_000;

export type Accelerator = 'kvm' | 'tcg';

export interface VmOptions {
  accelerator: Accelerator;
  /** The host's directory, which contains `disk.img`. */
  directory: string;
  kernel: string;
  initrd: string;
  machine: string;
  bridge: string;
}

/** Runs a host as a QEMU virtual machine with its own kernel, disk and clock, on a tap device of the lab's bridge. */
export function vmPower({ accelerator, directory, kernel, initrd, machine, bridge }: VmOptions): Power {
  const link = hostLink(machine);
  return {
    prepare: ':',
    begin: sh`ip link delete ${link} 2>/dev/null || true
ip tuntap add dev ${link} mode tap
ip link set ${link} master ${bridge} up`,
    command: [
      ...['qemu-system-x86_64', '-name', machine, '-nodefaults', '-no-user-config', '-display', 'none', '-serial', 'stdio'],
      ...processor(accelerator),
      ...['-smp', String(PROCESSORS), '-m', String(MEMORY_MIB)],
      // A simulated power loss discards only what the guest has not written. Its writes are safe, because this machine keeps running.
      ...['-drive', `file=${directory}/disk.img,if=virtio,format=raw,cache=unsafe,discard=unmap`],
      ...[
        '-netdev',
        `tap,id=n,ifname=${link},script=no,downscript=no`,
        '-device',
        `virtio-net-pci,netdev=n,mac=${macOf(machine)},romfile=`,
      ],
      ...['-device', 'virtio-rng-pci', '-kernel', kernel, '-initrd', initrd],
      ...['-append', ['root=/dev/vda rw console=ttyS0 net.ifnames=0', ...(accelerator === 'tcg' ? EMULATED : [])].join(' ')],
    ],
    // Emulation is single-threaded, and too slow for Kubernetes timeouts if it has to share its core.
    weight: accelerator === 'tcg' ? 16 : 1,
  };
}

/**
 * Kernel parameters that save an emulated CPU work, without affecting programs (Linux, Documentation/admin-guide/kernel-parameters.txt).
 */
const EMULATED = [
  // Otherwise each of Go's many clock reads is a system call and an access to an emulated device.
  'tsc=reliable',
  // Code that has the same address in every process is translated once.
  'norandmaps',
  // Emulation zeroes pages slowly, word by word.
  'init_on_alloc=0',
  'cryptomgr.notests',
  'nowatchdog',
];

/**
 * Emulation uses a basic CPU model, because the vector instructions that programs would otherwise choose take twice as long. All CPUs share
 * one thread: with one thread each (QEMU 7.2), the kernel sometimes hangs when it patches its own code, as it does for modules and cgroups.
 */
const processor = (accelerator: Accelerator): string[] =>
  accelerator === 'kvm' ? ['-accel', 'kvm', '-cpu', 'host'] : ['-accel', 'tcg,thread=single', '-cpu', 'qemu64'];

/** A locally administered MAC address, in the range that QEMU's documentation uses. */
function macOf(machine: string): string {
  const [a, b, c] = createHash('sha256').update(machine).digest();
  return ['52', '54', '00', ...[a!, b!, c!].map((byte) => byte.toString(16).padStart(2, '0'))].join(':');
}

/** The kernel and initrd of an image. */
export async function kernelOf(image: string): Promise<{ kernel: string; initrd: string }> {
  const names = await readdir(join(image, 'boot'));
  const kernel = names.find((name) => name.startsWith('vmlinuz-'))!;
  return { kernel: join(image, 'boot', kernel), initrd: join(image, 'boot', kernel.replace('vmlinuz', 'initrd.img')) };
}

/**
 * Chooses KVM only if a kernel really boots with it: /dev/kvm may exist and still fail on an instruction that it cannot emulate. The result
 * is cached until this machine reboots.
 */
export async function accelerator(image: string): Promise<Accelerator> {
  if (!existsSync('/dev/kvm')) return 'tcg';
  const boot = (await readFile('/proc/sys/kernel/random/boot_id', 'utf8')).trim();
  return withLock(`${kvmFile()}.lock`, { wait: true, what: 'the KVM test' }, async () => {
    const [of, found] = (await readFile(kvmFile(), 'utf8').catch(() => '')).trim().split(' ');
    if (of === boot && (found === 'kvm' || found === 'tcg')) return found;
    const result = (await bootsWithKvm((await kernelOf(image)).kernel)) ? 'kvm' : 'tcg';
    await writeFile(kvmFile(), `${boot} ${result}\n`);
    return result;
  });
}

/** A kernel without a disk boots as far as mounting the root file system, and then panics. */
async function bootsWithKvm(kernel: string): Promise<boolean> {
  const args = [...processor('kvm'), '-nodefaults', '-no-user-config', '-display', 'none', '-serial', 'stdio', '-m', '512', '-no-reboot'];
  const boot = ['-kernel', kernel, '-append', 'console=ttyS0 panic=-1'];
  const { stdout } = await attempt('timeout', ['--kill-after=1', String(SMOKE_TEST_MS / 1000), 'qemu-system-x86_64', ...args, ...boot]);
  return stdout.includes('Unable to mount root fs');
}

/** Throws LAB_VM_UNSUPPORTED if this machine cannot run lab virtual machines. */
export function requireVmMachine(): void {
  if (process.arch === 'x64') return;
  throw new SlipwayError(`lab virtual machines require amd64, and this machine is ${process.arch}`, {
    code: 'LAB_VM_UNSUPPORTED',
    category: 'usage',
    hint: 'omit --vm to run the hosts as containers',
  });
}
