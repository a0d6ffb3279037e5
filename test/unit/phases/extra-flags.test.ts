import { expect, test } from '@jest/globals';
import { withExtra } from '../../../src/phases/steps/extra-flags.ts';

const OURS = {
  'authorization-mode': 'Node,RBAC',
  'enable-admission-plugins': 'NodeRestriction,EventRateLimit',
  'feature-gates': 'A=true,B=true',
};

test.each<[string, Record<string, string>, Record<string, string | undefined>]>([
  ['nothing changes nothing', {}, {}],
  ['a flag wins over ours', { 'authorization-mode': 'RBAC', v: '2' }, { 'authorization-mode': 'RBAC', v: '2' }],
  [
    'a plugin is one more',
    { 'enable-admission-plugins': 'AlwaysPullImages, NodeRestriction' },
    { 'enable-admission-plugins': 'EventRateLimit,AlwaysPullImages,NodeRestriction' },
  ],
  [
    'a plugin that is disabled is not enabled too',
    { 'disable-admission-plugins': 'EventRateLimit' },
    { 'enable-admission-plugins': 'NodeRestriction', 'disable-admission-plugins': 'EventRateLimit' },
  ],
  [
    'a plugin that needs our file of admission goes with it',
    { 'admission-control-config-file': '/a' },
    { 'admission-control-config-file': '/a', 'enable-admission-plugins': 'NodeRestriction' },
  ],
  [
    'and stays for who names it',
    { 'admission-control-config-file': '/a', 'enable-admission-plugins': 'EventRateLimit' },
    { 'admission-control-config-file': '/a' },
  ],
  ['a gate wins over that gate', { 'feature-gates': 'B=false,C=true' }, { 'feature-gates': 'A=true,B=false,C=true' }],
  [
    'a file of authorizers stands alone',
    { 'authorization-config': '/a' },
    { 'authorization-config': '/a', 'authorization-mode': undefined },
  ],
])('%s', (_, extra, changed) => {
  const flags = withExtra(
    Object.entries(OURS).map(([name, value]) => ({ name, value })),
    extra,
  );
  const wanted = Object.entries({ ...OURS, ...changed }).filter(([, value]) => value !== undefined);
  expect(flags.map(({ name, value }) => [name, value]).sort()).toEqual(wanted.sort());
});
