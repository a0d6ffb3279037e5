import { expect, test } from '@jest/globals';
import { execa } from 'execa';
import { apply } from '../../../playbooks/apply.ts';
import { makePlan } from '../../../src/engine/plan.ts';
import { refuseMissingFlagFiles } from '../../../src/checks/guards/flag-files.ts';
import { contextOf } from '../phases/context.ts';

/** Every host has the files of this machine. */
const runner = async () => ({ run: (script: string) => execa('sh', ['-c', script]) });

function check(args: string, { starts = true } = {}): Promise<void> {
  const context = contextOf(`  components: { kube-apiserver: { args: { ${args} } } }`);
  const steps = makePlan(apply, context, {}).steps.filter(({ action }) => starts || action.kind !== 'unit');
  return refuseMissingFlagFiles(steps, context, { runner } as never);
}

test('a flag that names a missing file is refused for the hosts of its component', async () => {
  await expect(check('audit-policy-file: /etc/no such.yaml')).rejects.toMatchObject({
    code: 'FLAG_FILE_MISSING',
    message: expect.stringContaining('/etc/no such.yaml does not exist'),
    where: { host: 'cp-1' },
  });
});

test.each([
  ['exists', 'audit-policy-file: /etc/passwd', true],
  ['the plan writes', 'oidc-ca-file: /etc/kubernetes/pki/ca.crt', true],
  ['the daemon writes', 'log-file: /var/log/no-such.log', true],
  ['no starting daemon reads', 'audit-policy-file: /etc/no-such.yaml', false],
])('a file that %s is accepted', async (_, args, starts) => {
  await expect(check(args, { starts })).resolves.toBeUndefined();
});
