import { readdirSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, test } from '@jest/globals';

const root = fileURLToPath(new URL('../../..', import.meta.url));

/** What has to run on a host without the operator's machine, where nothing parses JSON. */
const HOST_SIDE: Readonly<Record<string, string>> = {
  'src/phases/rollout/node-gate.ts': 'the gate of a node, which rolls a change back after a lost connection',
  'src/phases/rollout/one-by-one.ts': 'the gate of a control plane',
  'templates/scripts/phases/controllers-work.sh': 'part of the gate of a control plane',
  'templates/scripts/phases/takes-tokens.sh': 'part of the gate of a control plane',
  'templates/certificates/look.sh.hbs': 'a timer that reports expiring certificates',
  'src/checks/verify/smoke-test.ts': 'a crictl command in a hint, for the user to run',
};

const files = ['src', 'playbooks', 'templates']
  .flatMap((folder) => readdirSync(join(root, folder), { recursive: true, withFileTypes: true }))
  .filter((entry) => entry.isFile())
  .map(({ parentPath, name }) => relative(root, join(parentPath, name)));

const withTemplates = files.filter((file) => /go-template|jsonpath|custom-columns/.test(readFileSync(join(root, file), 'utf8')));

test('the API is read as JSON through src/kube, without kubectl’s output templates', () => {
  expect(withTemplates.filter((file) => !(file in HOST_SIDE))).toEqual([]);
});

test('every exception is still needed', () => {
  expect(Object.keys(HOST_SIDE).filter((file) => !withTemplates.includes(file))).toEqual([]);
});
