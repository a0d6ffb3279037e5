import { connect } from 'node:net';
import { join } from 'node:path';
import { execa } from 'execa';
import { attempt, lastLines } from './command.ts';
import type { CommandResult } from './command.ts';
import { labRoot } from './paths.ts';
import type { LabHostRecord, LabRecord } from './record.ts';

export interface RemoteOptions {
  command: string;
  onLine?: ((line: string) => void) | undefined;
}

/** The ssh arguments before a remote command. They use the lab's key and known_hosts, and ignore the user's SSH configuration. */
export function sshArguments(lab: LabRecord, host: LabHostRecord, user: string): string[] {
  const directory = join(labRoot(lab.name), 'ssh');
  const options = {
    IdentityFile: join(directory, 'id_ed25519'),
    IdentitiesOnly: 'yes',
    UserKnownHostsFile: join(directory, 'known_hosts'),
    GlobalKnownHostsFile: '/dev/null',
    StrictHostKeyChecking: 'yes',
    ConnectTimeout: '20',
    // The default post-quantum key exchange takes ten times as much CPU time.
    KexAlgorithms: 'curve25519-sha256',
    LogLevel: 'ERROR',
  };
  return ['-F', '/dev/null', ...Object.entries(options).flatMap(([name, value]) => ['-o', `${name}=${value}`]), `${user}@${host.address}`];
}

/** Runs a shell command on a host as root. */
export async function onHost(lab: LabRecord, host: LabHostRecord, options: RemoteOptions): Promise<CommandResult> {
  return attempt('ssh', ['-o', 'BatchMode=yes', ...sshArguments(lab, host, 'root'), options.command], { onLine: options.onLine });
}

/**
 * Tests a login as the lab user, and returns why it failed, or undefined. It checks for the SSH banner first, which is cheap while the host
 * boots. Once connected it waits long, because on a slow host each abandoned connection keeps an sshd process busy, until sshd refuses all
 * logins.
 */
export async function login(lab: LabRecord, host: LabHostRecord): Promise<string | undefined> {
  if (!(await greets(host.address, { connectMs: 200, greetMs: 30_000 }))) return 'sshd does not answer';
  const result = await attempt('ssh', ['-o', 'BatchMode=yes', ...sshArguments(lab, host, lab.user), 'true']);
  return result.exitCode === 0 ? undefined : lastLines(result.stderr, 1);
}

/** Whether an SSH server accepts a connection within `connectMs`, and then sends its banner within `greetMs`. */
export async function greets(address: string, { connectMs = 1000, greetMs = 1000 } = {}): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ host: address, port: 22 });
    const finish = (answer: boolean): void => {
      socket.destroy();
      resolve(answer);
    };
    socket.setTimeout(connectMs, () => {
      finish(false);
    });
    socket.once('connect', () => {
      socket.setTimeout(greetMs);
    });
    socket.once('data', (data) => {
      finish(data.toString('latin1').startsWith('SSH-'));
    });
    for (const event of ['error', 'close']) {
      socket.once(event, () => {
        finish(false);
      });
    }
  });
}

/** An interactive session on this terminal; returns its exit code. */
export async function session(lab: LabRecord, host: LabHostRecord, command?: string): Promise<number> {
  const result = await execa('ssh', [...sshArguments(lab, host, lab.user), ...(command === undefined ? [] : ['-t', command])], {
    reject: false,
    stdio: 'inherit',
  });
  return result.exitCode ?? 255;
}
