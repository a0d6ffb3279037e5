import { PassThrough } from 'node:stream';
import { expect, test } from '@jest/globals';
import { fetchProgress } from '../../../src/cli/render/fetch-progress.ts';
import { emptyLine } from '../../../src/cli/writer.ts';

test('what there is to know of something that was fetched stays on the terminal', () => {
  const stderr = new PassThrough({ encoding: 'utf8' });
  const { onProgress, end } = fetchProgress({ stderr, animated: true });
  const artifact = { name: 'flanneld', version: '0.28.4', arch: 'amd64', files: ['flanneld'] } as const;
  onProgress({ artifact, state: 'started' });
  onProgress({ artifact, state: 'finished', detail: 'nobody but its site vouches for it' });
  end();
  expect(stderr.read()).toContain(`${emptyLine}flanneld 0.28.4: here; nobody but its site vouches for it\n`);
});
