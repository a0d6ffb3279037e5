import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from '@jest/globals';
import { SlipwayError } from '../../../src/base/errors.ts';
import { errorText } from '../../../src/cli/result/error-text.ts';
import { painter } from '../../../src/cli/style.ts';
import { shown } from '../../../src/cli/writer.ts';

const directory = mkdtempSync(join(tmpdir(), 'slipway-excerpt-'));
afterAll(() => rmSync(directory, { recursive: true }));

function told(code: string, line: string): string {
  const file = join(directory, 'a.yaml');
  writeFileSync(file, line);
  return shown(errorText(new SlipwayError('wrong', { code, category: 'usage', where: { file, line: 1, column: 3 } }), painter(false)));
}

test('an error shows no line of a manifest', () => {
  expect(told('MANIFEST_INVALID', '  db: @hunter22')).not.toContain('hunter');
});

test('an error shows the line of a cluster file, but no part of a password in it', () => {
  const mirror = (password: string): string => told('CLUSTER_FILE_INVALID', `  mirror: https://me:${password}@example.com`);
  expect(mirror('hunter22')).toContain('mirror: https://me:***@example.com');
  expect(mirror('hunter22'.repeat(12))).not.toContain('hunter');
});
