import { API_ENDPOINT } from '../../../components/api-endpoint.ts';
import type { Provider } from '../../provider.ts';
import { apiEndpoint, returnSeconds } from './haproxy.ts';
import { SERVER_STATES } from './server-states.ts';
import { ENDPOINT_PROBE, installEndpoint, serverListStep, uninstallEndpoint, updateServers } from './steps.ts';

const NAME = `${API_ENDPOINT} (HAProxy)`;

/** HAProxy on the loopback interface of every node. */
export const nodeLocalEndpoint: Provider = {
  kind: 'endpoint',
  name: 'node-local',
  program: 'HAProxy',
  components: { certificates: [apiEndpoint] },
  probes: () => [ENDPOINT_PROBE],
  returnSeconds,

  plan: installEndpoint,
  uninstall: uninstallEndpoint,
  updateServers,
  serverListStep,

  endpointCheck: {
    servers: { script: SERVER_STATES, reporter: NAME },
    describe: (address, response) => ({
      what: /refused/i.test(response)
        ? `nothing listens on ${address}: ${NAME} does not run`
        : `${API_ENDPOINT} (HAProxy on ${address}) has no API server that is ready`,
      hint: `systemctl status ${API_ENDPOINT} on the node; it needs port 6443 of the control planes`,
    }),
  },
};
