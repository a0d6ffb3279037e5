import { KUBECTL } from '../../src/components/topology.ts';
import type { TestLab } from './lab.ts';

export interface Policy {
  /** Of the core group, in the plural. */
  resource: string;
  /** An expression of CEL. */
  admits: string;
  /** Arguments of kubectl for something that it does not admit: API servers need a moment to heed a policy, and to forget it. */
  refuses: string;
  /** What it says when it refuses. Default: its expression. */
  message?: string;
}

/** Does something while the cluster has an admission policy of its administrator's. */
export async function withPolicy(lab: TestLab, { resource, admits, refuses, message }: Policy, work: () => Promise<void>): Promise<void> {
  const common = { apiVersion: 'admissionregistration.k8s.io/v1', metadata: { name: 'theirs' } };
  const resourceRules = [{ apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE', 'UPDATE'], resources: [resource] }];
  const objects = [
    {
      ...common,
      kind: 'ValidatingAdmissionPolicy',
      spec: { matchConstraints: { resourceRules }, validations: [{ expression: admits, message }] },
    },
    { ...common, kind: 'ValidatingAdmissionPolicyBinding', spec: { policyName: 'theirs', validationActions: ['Deny'] } },
  ];
  const denied = `${KUBECTL} ${refuses} --dry-run=server 2>&1 | grep -q 'denied request'`;
  await lab.kubectl(`apply -f - <<'END'\n${objects.map((object) => JSON.stringify(object)).join('\n')}\nEND`);
  try {
    await lab.on('cp-1', `until ${denied}; do sleep 0.2; done`);
    await work();
  } finally {
    await lab.kubectl('delete validatingadmissionpolicybindings,validatingadmissionpolicies theirs');
    await lab.on('cp-1', `while ${denied}; do sleep 0.2; done`);
  }
}
