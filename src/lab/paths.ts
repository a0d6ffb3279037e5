import { join } from 'node:path';
import { xdgDirectory } from '../base/files.ts';

/** Holds one directory per lab, with its record and its hosts' disks. The path is machine-wide, like the labs' links and firewall rules. */
export function stateRoot(): string {
  return '/var/lib/slipway-lab';
}

export function labRoot(name: string): string {
  return join(stateRoot(), name);
}

/** Held while a lab is made or removed. */
export function labLock(name: string): string {
  return join(stateRoot(), `.${name}.lock`);
}

/** Protects what all labs share: lab numbers and machine settings. Taken after a lab's own lock. */
export function allLabsLock(): string {
  return join(stateRoot(), '.all.lock');
}

export function hostRoot(lab: string, host: string): string {
  return join(labRoot(lab), 'hosts', host);
}

/** Holds one directory per snapshot, next to the labs. */
export function snapshotsRoot(): string {
  return join(stateRoot(), '.snapshots');
}

/** Held while a snapshot is made. Taken after a lab's own lock. */
export function snapshotLock(label: string): string {
  return join(stateRoot(), `.snapshot.${label}.lock`);
}

export function snapshotRoot(label: string): string {
  return join(snapshotsRoot(), label);
}

/** Root file systems made once and shared, read-only, by all hosts. */
export function imageRoot(): string {
  return join(cacheRoot(), 'images');
}

/** Remembers whether KVM works on this machine. */
export function kvmFile(): string {
  return join(cacheRoot(), 'kvm');
}

function cacheRoot(): string {
  return join(xdgDirectory('XDG_CACHE_HOME', process.env), 'lab');
}
