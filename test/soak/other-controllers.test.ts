import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { keptImage } from '../../src/artifacts/catalogue.ts';
import { quote } from '../../src/base/quote.ts';
import { KUBECTL } from '../../src/components/topology.ts';
import { installedLab } from '../helpers/installed-lab.ts';
import type { TestLab } from '../helpers/lab.ts';

const API = 'admissionregistration.k8s.io/v1';
const matchConstraints = { resourceRules: [{ apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['pods'] }] };
const ofTrials = { namespaceSelector: { matchExpressions: [{ key: 'slipway.dev/verify', operator: 'Exists' }] } };

const policy = (kind: string, spec: object, binding: object = {}): object[] => [
  { apiVersion: API, kind, metadata: { name: 'theirs' }, spec: { matchConstraints, ...spec } },
  {
    apiVersion: API,
    kind: `${kind}Binding`,
    metadata: { name: 'theirs' },
    spec: { policyName: 'theirs', matchResources: ofTrials, ...binding },
  },
];

const SIDECAR = policy('MutatingAdmissionPolicy', {
  reinvocationPolicy: 'Never',
  mutations: [
    {
      patchType: 'JSONPatch',
      jsonPatch: {
        expression: `[JSONPatch{ op: "add", path: "/spec/containers/0", value: { "name": "sidecar", "image": "${keptImage('image-pause')}", "imagePullPolicy": "Never" } }]`,
      },
    },
  ],
});

const ADMINISTRATORS_ONLY = policy(
  'ValidatingAdmissionPolicy',
  { validations: [{ expression: '!request.userInfo.username.startsWith("system:serviceaccount:")', message: 'not for controllers' }] },
  { validationActions: ['Deny'] },
);

describe('a cluster with controllers of others', () => {
  let lab: TestLab;
  beforeAll(async () => {
    lab = await installedLab('trio');
  });
  afterAll(() => lab.down());

  /** How a verification ends under a policy, once that is in force: `inForce` succeeds in a namespace like that of a trial. */
  async function verifyUnder(items: object[], inForce: string): ReturnType<TestLab['slipway']> {
    const all = quote(JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));
    await lab.on('cp-1', `echo ${all} | ${KUBECTL} create -f -`);
    const run = `${KUBECTL} -n tried run one --image none --dry-run=server -o yaml`;
    await lab.on('cp-1', `timeout 60 sh -c ${quote(`until ${run} ${inForce}; do sleep 0.5; done`)}`);
    return lab.slipway('verify').finally(() => lab.on('cp-1', `echo ${all} | ${KUBECTL} delete -f -`));
  }

  test('is verified though a container is put beside those of the trial', async () => {
    await lab.kubectl('create namespace tried');
    await lab.kubectl('label namespace tried slipway.dev/verify=nobody');
    const { exitCode, stdout } = await verifyUnder(SIDECAR, '| grep -q sidecar');
    expect([exitCode, stdout]).toEqual([0, expect.any(String)]);
  });

  test('is told which policy keeps the pod of a Deployment away', async () => {
    const asController = '--as system:serviceaccount:kube-system:replicaset-controller 2>&1 | grep -q "not for controllers"';
    const { exitCode, stdout } = await verifyUnder(ADMINISTRATORS_ONLY, asController);
    expect([exitCode, stdout]).toEqual([1, expect.stringMatching(/admits no pod of a Deployment[^]*not for controllers/)]);
  });

  test('names the finalizer that holds a node, which is removed when that has gone', async () => {
    await lab.kubectl(`patch node w-2 -p '{"metadata":{"finalizers":["example.com/held"]}}'`);
    const remove = ['remove', 'w-2', '--yes'];
    const { exitCode, stderr } = await lab.slipway(...remove);
    expect([exitCode, stderr]).toEqual([1, expect.stringContaining('held by its finalizers: example.com/held')]);
    await lab.kubectl(/kubectl (patch node .*)/.exec(stderr)![1]!);
    await lab.ok(...remove);
    expect(await lab.on('w-2', 'ls /var/lib/slipway 2>/dev/null || :')).toBe('');
  });
});
