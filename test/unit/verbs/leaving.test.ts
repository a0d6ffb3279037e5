import { expect, test } from '@jest/globals';
import { emptyState } from '../../../src/engine/state.ts';
import { refuseEndpoint } from '../../../src/checks/guards/leaving.ts';
import { RUNNING_PROBE } from '../../../src/view/running.ts';
import { contextOf } from '../phases/context.ts';

/** cp-1 leaves, with this endpoint in the cluster file, and that one in the kubelet of w-1. */
const leaving = (written: string, used: string) => (): void =>
  refuseEndpoint({
    ...contextOf(`  api: { endpoint: ${written} }`),
    limit: ['cp-1'],
    states: { 'w-1': { ...emptyState, probes: { [RUNNING_PROBE.name]: `endpoint ${used}` } } },
  });

test('a control plane that is the endpoint of the API stays until the nodes have another', () => {
  expect(leaving('{ host: 10.0.0.11 }', '10.0.0.11')).toThrow('nodes reach the API at cp-1 alone');
  expect(leaving('node-local', '10.0.0.11')).toThrow('nodes reach the API at cp-1 alone: w-1');
  expect(leaving('node-local', '127.0.0.1')).not.toThrow();
});

test('a load balancer of the user’s on it does not keep it', () => {
  expect(leaving('{ host: 10.0.0.11, port: 8443 }', '10.0.0.11')).not.toThrow();
});
