import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { packageRoot } from '../../../src/base/package-root.ts';
import { openTerminal } from '../../helpers/terminal.ts';

let home: string;
beforeAll(async () => {
  home = await mkdtemp(join(tmpdir(), 'slipway-narrow-'));
});
afterAll(() => rm(home, { recursive: true }));

/** What a terminal of 60 columns shows when the screen matches. */
async function shown(words: readonly string[], pattern = /exit code/): Promise<string> {
  const command = ['env', '-C', home, process.execPath, join(packageRoot(), 'bin/slipway.js'), ...words];
  const terminal = await openTerminal(command, { HOME: home, TERM: 'screen' }, 60_000, { columns: 60, rows: 60 });
  try {
    await terminal.until(pattern);
    return await terminal.lines();
  } finally {
    await terminal.close();
  }
}

test('help keeps its columns in a narrow terminal', async () => {
  expect(await shown(['apply', '--help'])).toContain(`
  --limit <hosts>        limit to these hosts
                         (comma-separated names); prefix
                         with ! to exclude them instead
`);
});

test('an error in a long line points to its place in a narrow terminal', async () => {
  await writeFile(
    join(home, 'long.yaml'),
    'spec:\n  hosts:\n    - { name: cp-1, address: 10.0.0.11, roles: [control-plane], lables: { disk: ssd } }\n',
  );
  expect(await shown(['validate', '-f', 'long.yaml'])).toMatchInlineSnapshot(`
   "error long.yaml:3:65: spec.hosts[0].lables: there is no
   field "lables" here [CLUSTER_FILE_INVALID]
       | .0.11, roles: [control-plane], lables: { disk: ssd } }
       |                                ^
     next: Did you mean labels?
   error long.yaml has one problem
   exit code 3"
  `);
});

test('what stands below a question is broken between words', async () => {
  expect(await shown([], /\.ssh\/config/)).toContain('name a\nfile: text, CSV');
});
