import { expect, test } from '@jest/globals';
import { readinessOf } from '../../../src/addons/readiness.ts';
import { objectsOn } from '../../../src/kube/batches.ts';
import { liveOf } from '../../helpers/addon-state.ts';
import { scriptedHost } from '../../helpers/scripted-host.ts';

const pods = (replicas: number, updatedReplicas: number, availableReplicas: number): object => ({
  replicas,
  updatedReplicas,
  availableReplicas,
});

test.each<[string, object, object, string | undefined]>([
  ['Deployment', { replicas: 2 }, pods(2, 2, 2), undefined],
  ['Deployment', { replicas: 2 }, { ...pods(2, 2, 2), observedGeneration: 1 }, 'its controller has not seen the change yet'],
  ['Deployment', { replicas: 2 }, pods(2, 2, 1), '1 of 2 pods are available'],
  ['Deployment', { replicas: 1 }, pods(2, 1, 1), 'the new pods have not replaced the old ones'],
  ['Deployment', {}, { conditions: [{ type: 'ReplicaFailure', status: 'True', message: 'violates PodSecurity' }] }, 'violates PodSecurity'],
  ['StatefulSet', { replicas: 3, updateStrategy: { rollingUpdate: { partition: 2 } } }, pods(3, 1, 3), undefined],
  ['StatefulSet', { replicas: 3, updateStrategy: { type: 'OnDelete' } }, pods(3, 0, 3), undefined],
  [
    'DaemonSet',
    {},
    { desiredNumberScheduled: 2, numberAvailable: 2, updatedNumberScheduled: 1 },
    'the new pods have not replaced the old ones',
  ],
  ['Job', {}, {}, 'it has not completed'],
  ['Job', {}, { conditions: [{ type: 'Complete', status: 'True' }] }, undefined],
  ['Job', {}, { conditions: [{ type: 'Failed', status: 'True', reason: 'BackoffLimitExceeded' }] }, 'it failed: BackoffLimitExceeded'],
])('a %s with %j and the status %j: %s', (kind, spec, status, why) => {
  const [apiVersion, metadata] = [kind === 'Job' ? 'batch/v1' : 'apps/v1', { name: 'a', generation: 2 }];
  const live = { ...liveOf({ apiVersion, kind, metadata }, {}), spec, status: { observedGeneration: 2, ...status } };
  expect(readinessOf(live)?.why).toBe(why);
});

const typed = 'Error from server: failed to create typed patch object (default/a; /v1, Kind=Secret): .stringData';
test.each([
  [`${typed}.pin: expected string, got &value.valueUnstructured{Value:48151623}`, `${typed}.pin: expected string`],
  [`${typed}: expected map, got &{a=b\nc=hunter22}`, `${typed}: expected map`],
  [
    'The Job "a" is invalid: spec.template: Invalid value: {"env":"hunter22"}: field is immutable',
    'The Job "a" is invalid: spec.template: field is immutable',
  ],
  [
    'The Pod "a" is invalid: spec.x: Invalid value: "A": must be lower case',
    'The Pod "a" is invalid: spec.x: Invalid value: "A": must be lower case',
  ],
])('a refused object is reported without the content that the API server quotes: %s', async (stderr, evidence) => {
  const objects = objectsOn(scriptedHost('cp-1').on('apply', { code: 1, stderr }));
  await expect(objects.apply([{}], 'slipway-manifests')).rejects.toMatchObject({ evidence });
});
