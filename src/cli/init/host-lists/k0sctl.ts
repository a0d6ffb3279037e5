import type { Role } from '../../../config/cluster.ts';
import { type Collector, type Mapping, mappingOf, textOf } from './host-list.ts';
import { jumpText } from './jump.ts';

const ROLES: ReadonlyMap<unknown, readonly Role[]> = new Map([
  ['controller', ['control-plane']],
  ['controller+worker', ['control-plane', 'worker']],
  ['single', ['control-plane', 'worker']],
  ['worker', ['worker']],
]);

/** Reads `spec.hosts` of a k0sctl configuration. */
export function readK0sctl(document: unknown, into: Collector): void {
  const reportUnused = (prefix: string, rest: Mapping): void =>
    Object.keys(rest).forEach((key) => into.differs('fields not used', prefix + key));
  const { hosts, ...spec } = mappingOf(mappingOf(document)['spec']);
  reportUnused('spec.', spec);
  for (const [i, host] of (Array.isArray(hosts) ? hosts : []).entries()) {
    const { role, hostname, privateAddress, ssh, openSSH, ...others } = mappingOf(host);
    if ((ssh ?? openSSH) === undefined) {
      into.differs('skipped, because it has no SSH connection', `spec.hosts[${i}]`);
      continue;
    }
    const { address, user, port, keyPath, bastion, ...connection } = mappingOf(ssh ?? openSSH);
    const { address: jumpHost, user: jumpUser, port: jumpPort, ...jumpOthers } = mappingOf(bastion);
    reportUnused('', others);
    reportUnused('ssh.', connection);
    reportUnused('ssh.bastion.', jumpOthers);
    // k0sctl logs in as root by default, OpenSSH as the local user.
    const defaultUser = ssh === undefined ? undefined : 'root';
    into.add({
      name: textOf(hostname),
      address: textOf(address),
      privateAddress: textOf(privateAddress),
      user: textOf(user) ?? defaultUser,
      port: textOf(port),
      identityFile: textOf(keyPath),
      jump:
        jumpHost === undefined ? [] : [jumpText({ user: textOf(jumpUser) ?? defaultUser, host: textOf(jumpHost), port: textOf(jumpPort) })],
      roles: ROLES.get(role),
    });
  }
}
