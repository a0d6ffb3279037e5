import { expect, test } from '@jest/globals';
import { readDiffs } from '../../../src/engine/current.ts';
import { VAR } from '../../../src/engine/state.ts';
import { scriptedHost } from '../../helpers/scripted-host.ts';
import { stepOf } from '../../helpers/spelt.ts';

test('of the files that change, those are not shown in which a host notes what is ours', async () => {
  const steps = ['/etc/settings', `${VAR}/state.json`].map((path) =>
    stepOf({
      ...{ id: path, host: 'host-1', phase: 'files', lane: 'main', summary: `write ${path}`, reason: 'content differs' },
      action: { kind: 'file', path, mode: '0600', owner: 'root:root', content: { text: 'new\n' } },
    }),
  );
  const host = scriptedHost().on('cat', `${btoa('old\n')}\n`.repeat(2));
  expect(await readDiffs({ digest: '', phases: [], steps }, async () => host)).toEqual({
    '/etc/settings': expect.stringContaining('-old\n+new'),
  });
});
