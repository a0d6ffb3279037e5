import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from '@jest/globals';
import { scriptOf } from '../../../src/base/scripts.ts';

const root = mkdtempSync(join(tmpdir(), 'slipway-is-made-'));
afterAll(() => rmSync(root, { recursive: true }));

describe.each(['dash', 'bash'])('the watch for an object, under %s', (shell) => {
  test.each([
    ['ends with its first event, and ends kubectl', `echo '{"type":"ADDED","object":{}}'; exec sleep 600`, 0, ''],
    ['names what has not come', 'exit 0', 1, 'there is no /api/things/ours\n'],
    ['passes on why it could not ask', 'echo refused >&2; exit 1', 1, 'refused\n'],
  ])('%s', (_, kubectl, code, said) => {
    writeFileSync(join(root, 'kubectl'), kubectl);
    const script = scriptOf('phases/is-made', { KUBECTL: `sh ${root}/kubectl`, OBJECTS: '/api/things', NAME: 'ours' });
    const { status, stdout } = spawnSync(shell, ['-ec', script], { encoding: 'utf8', timeout: 60_000 });
    expect({ status, stdout }).toEqual({ status: code, stdout: said });
  });
});
