import { spawn } from 'node:child_process';
import { open, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { SlipwayError } from '../base/errors.ts';
import { cgroups, destroyGroup, groupOf, processesIn, unitName } from './cgroups.ts';
import type { Cgroups } from './cgroups.ts';
import { attempt, lastLines, run, searchPath } from './command.ts';
import { containerPower, machinePaths, systemdOf } from './container.ts';
import { hostRoot } from './paths.ts';
import type { LabHostRecord, LabRecord } from './record.ts';
import { login, onHost } from './ssh.ts';
import { supervisorScript } from './supervisor.ts';
import type { Power } from './supervisor.ts';
import { accelerator, kernelOf, vmPower } from './vm.ts';

/** Generous, for a busy machine and for slow CPU emulation. A host that exits during startup is still detected at once. */
const startLimitMs = ({ vm }: LabHostRecord): number => (vm === true ? 600_000 : 180_000);
/** systemd's signals for "poweroff" and "reboot", SIGRTMIN+4 and SIGRTMIN+5 (systemd(1)). */
const signals = { poweroff: 38, reboot: 39 };

/** Powers a host on, unless it is already on. It keeps running after this process exits. */
export async function switchOn(lab: LabRecord, host: LabHostRecord): Promise<void> {
  if (await isOn(lab, host)) return;
  const groups = await cgroups();
  const group = groupOf(groups, lab.name, host.name);
  await destroyGroup(groups, group);
  const directory = hostRoot(lab.name, host.name);
  const script = join(directory, 'supervisor.sh');
  const power = await powerOf(lab, host, groups);
  await writeFile(script, supervisorScript({ ...groups, group, power }));
  const log = join(directory, 'console.log');
  await (groups.units ? startUnit(unitName(lab.name, host.name), { script, log, weight: power.weight }) : startDetached(script, log));
}

async function powerOf(lab: LabRecord, host: LabHostRecord, { version }: Cgroups): Promise<Power> {
  const { machine, name: hostname, image } = host;
  const options = { directory: hostRoot(lab.name, hostname), machine, bridge: lab.bridge };
  if (host.vm === true) return vmPower({ ...options, ...(await kernelOf(image)), accelerator: await accelerator(image) });
  const layers = [...(host.layers ?? []), image];
  return containerPower({ ...options, layers, hostname, version, systemd: await systemdOf(image), binds: machinePaths() });
}

async function startUnit(unit: string, { script, log, weight }: { script: string; log: string; weight: number }): Promise<void> {
  const properties = [
    ...['Delegate=yes', 'PrivateMounts=yes', 'TasksMax=infinity', 'OOMPolicy=continue', 'KillSignal=SIGKILL'],
    // nspawn exits with 133 when the host reboots.
    ...['RestartForceExitStatus=133', 'SuccessExitStatus=133', 'RestartSec=100ms', 'StartLimitIntervalSec=0'],
    `CPUWeight=${100 * weight}`,
    ...[`StandardOutput=append:${log}`, `StandardError=append:${log}`],
  ];
  await run('systemd-run', [
    '--quiet',
    '--collect',
    `--unit=${unit}`,
    '--slice=system.slice',
    ...properties.map((p) => `--property=${p}`),
    'sh',
    script,
  ]);
}

async function startDetached(script: string, log: string): Promise<void> {
  const output = await open(log, 'w');
  try {
    const child = spawn('unshare', ['--mount', '--propagation', 'slave', 'sh', script, String(process.pid)], {
      cwd: '/',
      detached: true,
      stdio: ['ignore', output.fd, output.fd],
      env: { PATH: searchPath() },
    });
    child.unref();
    await new Promise<void>((resolve, reject) => {
      child.once('spawn', resolve);
      child.once('error', reject);
    });
  } finally {
    await output.close();
  }
}

/** Powers a host off without a graceful shutdown. Its disk is kept. */
export async function switchOff(lab: LabRecord, host: LabHostRecord): Promise<void> {
  await rm(join(hostRoot(lab.name, host.name), 'supervisor.sh'), { force: true });
  const groups = await cgroups();
  if (groups.units) {
    const unit = unitName(lab.name, host.name);
    for (const args of [
      ['kill', '--signal=SIGKILL', unit],
      ['stop', unit],
      ['reset-failed', unit],
    ])
      await attempt('systemctl', ['--quiet', ...args]);
  }
  await destroyGroup(groups, groupOf(groups, lab.name, host.name));
}

export async function isOn(lab: LabRecord, host: LabHostRecord): Promise<boolean> {
  const groups = await cgroups();
  return (await processesIn(groups, groupOf(groups, lab.name, host.name))).length > 0;
}

/** The PID of the host's init process on this machine. Undefined if the host is off. */
async function initOf(lab: LabRecord, host: LabHostRecord): Promise<number | undefined> {
  const groups = await cgroups();
  for (const pid of await processesIn(groups, groupOf(groups, lab.name, host.name))) {
    const status = await readFile(`/proc/${String(pid)}/status`, 'utf8').catch(() => '');
    const [, ...ids] = /^NSpid:.*$/m.exec(status)?.[0].split(/\s+/) ?? [];
    // Exactly one PID namespace below this one; a pod's init is nested deeper.
    if (ids.length === 2 && ids[1] === '1') return pid;
  }
  return undefined;
}

/** Shuts a host down gracefully, and returns when it is off. Throws LAB_HOST_STUCK after three minutes (ten for a virtual machine). */
export async function shutDown(lab: LabRecord, host: LabHostRecord): Promise<void> {
  if (await isOn(lab, host)) await askInit(lab, host, 'poweroff');
  const deadline = Date.now() + startLimitMs(host);
  while (await isOn(lab, host)) {
    if (Date.now() > deadline) {
      throw new SlipwayError(`host ${host.name} did not shut down`, {
        code: 'LAB_HOST_STUCK',
        category: 'failed',
        where: { host: host.name },
        hint: 'A unit that does not stop is blocking shutdown: see systemctl list-jobs on the host. A paused host must be resumed first.',
      });
    }
    await delay(20);
  }
  // Removes its remaining cgroups, and the script that could start it again.
  await switchOff(lab, host);
}

/** Reboots a host gracefully, and returns when it has booted again. Throws LAB_HOST_OFF if the host is off. */
export async function restart(lab: LabRecord, host: LabHostRecord): Promise<void> {
  const before = await bootOf(lab, host);
  if (before === undefined) throw hostOff(host);
  await askInit(lab, host, 'reboot');
  const deadline = Date.now() + startLimitMs(host);
  for (;;) {
    const now = await bootOf(lab, host);
    if (now !== undefined && now !== before) return;
    if (Date.now() > deadline) throw await silent(lab, host, `host ${host.name} did not come back after rebooting`);
    await delay(20);
  }
}

async function askInit(lab: LabRecord, host: LabHostRecord, what: keyof typeof signals): Promise<void> {
  if (host.vm === true) {
    await onHost(lab, host, { command: `systemctl ${what}` });
    return;
  }
  const init = await initOf(lab, host);
  if (init !== undefined) process.kill(init, signals[what]);
}

/** A value that changes with each boot. Undefined while the host is off or does not respond. */
async function bootOf(lab: LabRecord, host: LabHostRecord): Promise<string | undefined> {
  if (host.vm !== true) return (await initOf(lab, host))?.toString();
  const { exitCode, stdout } = await onHost(lab, host, { command: 'cat /proc/sys/kernel/random/boot_id' });
  return exitCode === 0 ? stdout.trim() : undefined;
}

/**
 * Waits until the lab user can log in with the lab's key and the recorded host key. Throws LAB_HOST_SILENT after three minutes (ten for a
 * virtual machine), or at once if the host's processes have exited.
 */
export async function waitForLogin(lab: LabRecord, host: LabHostRecord): Promise<void> {
  const deadline = Date.now() + startLimitMs(host);
  let seen = false;
  for (;;) {
    const last = await login(lab, host);
    if (last === undefined) return;
    const on = await isOn(lab, host);
    if (seen && !on) throw await silent(lab, host, `host ${host.name} exited during startup`);
    if (Date.now() > deadline) throw await silent(lab, host, `host ${host.name} does not accept SSH logins: ${last}`);
    seen ||= on;
    await delay(20);
  }
}

export function hostOff(host: LabHostRecord): SlipwayError {
  return new SlipwayError(`host ${host.name} is off`, {
    code: 'LAB_HOST_OFF',
    category: 'usage',
    where: { host: host.name },
    hint: 'Power it on first.',
  });
}

async function silent(lab: LabRecord, host: LabHostRecord, message: string): Promise<SlipwayError> {
  const output = await readFile(join(hostRoot(lab.name, host.name), 'console.log'), 'utf8').catch(() => '');
  return new SlipwayError(message, {
    code: 'LAB_HOST_SILENT',
    category: 'failed',
    where: { host: host.name },
    evidence: lastLines(output, 20),
    hint: `These are the last lines of its console; \`slipway lab down --name ${lab.name}\` removes the lab.`,
  });
}
