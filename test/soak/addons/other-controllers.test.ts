import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { pinnedImageTag } from '../../../src/artifacts/catalog.ts';
import { quote } from '../../../src/base/quote.ts';
import { KUBECTL } from '../../../src/components/topology.ts';
import { installedLab } from '../../helpers/installed-lab.ts';
import type { TestLab } from '../../helpers/lab.ts';
import { withPolicy, type Policy } from '../../helpers/policy.ts';

const common = { apiVersion: 'admissionregistration.k8s.io/v1', metadata: { name: 'theirs' } };
const container = `{ "name": "sidecar", "image": "${pinnedImageTag('image-pause')}", "imagePullPolicy": "Never" }`;

/** Puts a container before those of every pod of a trial. */
const SIDECAR = [
  {
    ...common,
    kind: 'MutatingAdmissionPolicy',
    spec: {
      matchConstraints: { resourceRules: [{ apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['pods'] }] },
      reinvocationPolicy: 'Never',
      mutations: [
        { patchType: 'JSONPatch', jsonPatch: { expression: `[JSONPatch{ op: "add", path: "/spec/containers/0", value: ${container} }]` } },
      ],
    },
  },
  {
    ...common,
    kind: 'MutatingAdmissionPolicyBinding',
    spec: {
      policyName: 'theirs',
      matchResources: { namespaceSelector: { matchExpressions: [{ key: 'slipway.dev/verify', operator: 'Exists' }] } },
    },
  },
];

const ADMINISTRATORS_ONLY: Policy = {
  resource: 'pods',
  admits: '!request.userInfo.username.startsWith("system:serviceaccount:")',
  refuses: 'run one --image none --as system:serviceaccount:kube-system:replicaset-controller',
  message: 'not for controllers',
};

describe('a cluster with controllers of others', () => {
  let lab: TestLab;
  beforeAll(async () => {
    lab = await installedLab('trio');
  });
  afterAll(() => lab.down());

  test('is verified though a container is put beside those of the trial', async () => {
    await lab.kubectl('create namespace tried');
    await lab.kubectl('label namespace tried slipway.dev/verify=nobody');
    const objects = quote(JSON.stringify({ apiVersion: 'v1', kind: 'List', items: SIDECAR }));
    await lab.on('cp-1', `echo ${objects} | ${KUBECTL} create -f -`);
    const injected = `${KUBECTL} -n tried run one --image none --dry-run=server -o yaml | grep -q sidecar`;
    await lab.on('cp-1', `timeout 60 sh -c ${quote(`until ${injected}; do sleep 0.5; done`)}`);
    const { exitCode, stdout } = await lab.slipway('verify').finally(() => lab.on('cp-1', `echo ${objects} | ${KUBECTL} delete -f -`));
    expect([exitCode, stdout]).toEqual([0, expect.any(String)]);
  });

  test('is told which policy keeps the pod of a Deployment away', async () => {
    await withPolicy(lab, ADMINISTRATORS_ONLY, async () => {
      const { exitCode, stdout } = await lab.slipway('verify');
      expect([exitCode, stdout]).toEqual([1, expect.stringMatching(/admits no pod of a Deployment[^]*not for controllers/)]);
    });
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
