import { cgroups, freeze, groupOf } from './cgroups.ts';
import { hostOff, isOn, restart, switchOff, switchOn, waitForLogin } from './host.ts';
import { setLink } from './network.ts';
import { requireRoot } from './prerequisites.ts';
import { requireHost, requireRecord } from './record.ts';
import type { LabHostRecord, LabRecord } from './record.ts';

/** One host of a lab. */
export interface HostRef {
  /** The lab's name; default `lab`. */
  name?: string;
  host: string;
}

/** Simulates a power loss: kills all of the host's processes and keeps its disk. The host may already be off. */
export async function powerOff(ref: HostRef): Promise<void> {
  const { lab, host } = await resolve(ref);
  await switchOff(lab, host);
}

/** Powers a host on, and returns when the lab user can log in. The host may already be on. */
export async function powerOn(ref: HostRef): Promise<void> {
  const { lab, host } = await resolve(ref);
  await switchOn(lab, host);
  await waitForLogin(lab, host);
}

/** Reboots gracefully, like `systemctl reboot`, and returns when the lab user can log in again. */
export async function reboot(ref: HostRef): Promise<void> {
  const { lab, host } = await resolve(ref);
  await restart(lab, host);
  await waitForLogin(lab, host);
}

/** Freezes all of the host's processes. The kernel still responds, so connections hang instead of breaking. Throws LAB_HOST_OFF. */
export async function pause(ref: HostRef): Promise<void> {
  await setFrozen(ref, true);
}

export async function resume(ref: HostRef): Promise<void> {
  await setFrozen(ref, false);
}

/** Disconnects the host from the network, in both directions. Throws LAB_HOST_OFF. */
export async function cutOff(ref: HostRef): Promise<void> {
  const { host } = await running(ref);
  await setLink(host, 'down');
}

export async function reconnect(ref: HostRef): Promise<void> {
  const { host } = await running(ref);
  await setLink(host, 'up');
}

async function setFrozen(ref: HostRef, frozen: boolean): Promise<void> {
  const { lab, host } = await running(ref);
  const groups = await cgroups();
  await freeze(groups, groupOf(groups, lab.name, host.name), frozen);
}

async function running(ref: HostRef): Promise<{ lab: LabRecord; host: LabHostRecord }> {
  const found = await resolve(ref);
  if (!(await isOn(found.lab, found.host))) throw hostOff(found.host);
  return found;
}

async function resolve({ name = 'lab', host }: HostRef): Promise<{ lab: LabRecord; host: LabHostRecord }> {
  requireRoot();
  const lab = await requireRecord(name);
  return { lab, host: requireHost(lab, host) };
}
