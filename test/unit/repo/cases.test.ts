import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from '@jest/globals';
import { packageRoot } from '../../../src/base/package-root.ts';

const directory = join(packageRoot(), 'test');
const cases = readFileSync(join(directory, 'cases.md'), 'utf8')
  .split('\n## ')
  .slice(1)
  .map((text) => ({ id: text.slice(0, 3), text }));

describe('test/cases.md', () => {
  test('names tests that there are', () => {
    const missing = cases.flatMap(({ id, text }) =>
      [...text.matchAll(/^- (\S+): (.*)$/gm)].flatMap(([, file, title]) => {
        const path = join(directory, `${file}.test.ts`);
        const source = existsSync(path) ? readFileSync(path, 'utf8') : '';
        return ["'", '"', '`'].some((mark) => source.includes(mark + title + mark)) ? [] : [`${id}: ${file}: ${title}`];
      }),
    );
    expect(missing).toEqual([]);
  });
});
