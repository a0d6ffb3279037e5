import type { Facts } from '../../facts/facts.ts';
import { finding, isOurs, perHost, type PreflightCheck, type PreflightFinding } from './preflight.ts';

export const ports: PreflightCheck = {
  id: 'ports',
  title: 'Required ports are free',
  run: (context) =>
    perHost(context, (host, facts) => {
      const ours = isOurs(facts);
      return context.requiredPorts(host).flatMap(({ port, protocol, address, by }) => {
        const isConflict = (process: string): boolean => {
          // A tunnel's kernel socket, which only the pod network provider can assess.
          if (process === '' && protocol === 'udp') return false;
          // ss reads processes before sockets, so the socket of a daemon that is just starting or exiting has no owner.
          return !(ours && (process === '' || context.ownProcesses.has(process)));
        };
        const holder = facts.listening.find(
          (socket) =>
            socket.port === port &&
            socket.protocol === protocol &&
            (address === undefined || [address, '*'].includes(socket.address)) &&
            isConflict(socket.process),
        );
        return holder === undefined ? [] : [portTaken(host.name, holder, by)];
      });
    }),
};

export function portTaken(
  host: string,
  { address, port, protocol, process }: Facts['listening'][number],
  neededBy: string,
): PreflightFinding {
  const nameless = protocol === 'udp' ? 'a kernel interface (see wg show)' : 'an unidentified process';
  return finding('error', host, {
    what: `${protocol} port ${address === '*' ? '' : `${address}:`}${port}, which ${neededBy} needs, is taken by ${process || nameless}`,
    hint: `Stop it or move it to another port; ss -lnp${protocol[0]!} 'sport = :${port}' shows it.`,
  });
}
