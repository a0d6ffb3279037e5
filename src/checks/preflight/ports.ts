import { flannelLinks } from '../../components/flanneld.ts';
import { finding, isOurs, perHost, type PreflightCheck } from './preflight.ts';

export const ports: PreflightCheck = {
  id: 'ports',
  title: 'Required ports are free',
  run: (context) =>
    perHost(context, (host, facts) => {
      const ours = isOurs(facts);
      // Links of VXLAN share a socket; one of WireGuard has it to itself, and 51820 is what most people give theirs.
      const isKernelsInTheWay =
        context.cluster.network.flannel.backend === 'wireguard' && !facts.interfaces.some(({ name }) => name === flannelLinks.wireguard);
      return context.requiredPorts(host).flatMap(({ port, protocol, address, by }) => {
        const isInTheWay = (process: string): boolean => {
          if (process === '' && protocol === 'udp') return isKernelsInTheWay;
          // ss reads the processes before the sockets: that of a daemon which starts or ends at that moment is nobody's.
          return !(ours && (process === '' || context.ownProcesses.has(process)));
        };
        const holder = facts.listening.find(
          (socket) =>
            socket.port === port &&
            socket.protocol === protocol &&
            (address === undefined || [address, '*'].includes(socket.address)) &&
            isInTheWay(socket.process),
        );
        if (holder === undefined) return [];
        const nameless = protocol === 'udp' ? 'a kernel interface (see wg show)' : 'an unidentified process';
        const at = `${holder.address === '*' ? '' : `${holder.address}:`}${port}`;
        return [
          finding('error', host.name, {
            what: `${protocol} port ${at}, which ${by} needs, is taken by ${holder.process || nameless}`,
            hint: `Stop it or move it to another port; ss -lnp${protocol[0]!} 'sport = :${port}' shows it.`,
          }),
        ];
      });
    }),
};
