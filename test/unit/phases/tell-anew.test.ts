import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { execa } from 'execa';
import { BIN, PKI } from '../../../src/components/topology.ts';
import { tellAnew } from '../../../src/phases/steps/tell-anew.ts';
import { contextOf } from './context.ts';

const pem = (...bodies: string[]): string =>
  bodies.map((body) => `-----BEGIN CERTIFICATE-----\n${body}\n-----END CERTIFICATE-----\n`).join('');

/** The ConfigMap has the former front proxy until it was deleted so often. */
const kubectl = (stale: number): string => `#!/bin/sh
case $* in
  *delete*) echo >>"$0.deleted" ;;
  *requestheader*) [ "$(wc -l <"$0.deleted")" -ge ${stale} ] || echo '${pem('MIIB\nformer')}'; echo '${pem('MIIB\nproxy')}' ;;
  *) echo '${pem('MIIB\nkubelets', 'MIIB\ncluster')}' ;;
esac`;

async function told(stale: number, args: Record<string, string> = {}): Promise<{ deleted: number; failure: string | undefined }> {
  const directory = await mkdtemp(join(tmpdir(), 'slipway-told-'));
  try {
    await writeFile(join(directory, 'kubectl'), kubectl(stale), { mode: 0o755 });
    await writeFile(join(directory, 'kubectl.deleted'), '');
    await writeFile(join(directory, 'client-ca.crt'), pem('MIIBclu\r\nster', 'MIIB\nkubelets'));
    await writeFile(join(directory, 'front-proxy-ca.crt'), pem('MIIB\nproxy'));
    const { cluster } = contextOf();
    const script = tellAnew({ ...cluster, components: { 'kube-apiserver': { args } } });
    const clock = `sleep() { :; }\ncut() { echo $(( 30 * $(wc -l <${directory}/kubectl.deleted) )); }`;
    const input = `${clock}\n${script.replaceAll(BIN, directory).replaceAll(PKI, directory)}`;
    const { failed, stdout } = await execa('sh', ['-eu'], { input, reject: false });
    return { deleted: (await readFile(join(directory, 'kubectl.deleted'))).length, failure: failed ? stdout : undefined };
  } finally {
    await rm(directory, { recursive: true });
  }
}

test.each([0, 1, 3])('what extension API servers are told is deleted until it has no former authority: %i times', async (times) => {
  expect(await told(times)).toEqual({ deleted: times });
});

test('an API server that never forgets a former authority is a failure', async () => {
  expect((await told(99)).failure).toMatch(/still trusts a CA that \S+front-proxy-ca.crt does not have/);
});

test("authorities from a file of the user's are not taken for former ones", async () => {
  const proxy = { 'requestheader-client-ca-file': '/etc/own.crt' };
  expect(await told(99, proxy)).toEqual({ deleted: 0 });
  expect(await told(99, { ...proxy, 'client-ca-file': '/etc/own.crt' })).toEqual({ deleted: 0 });
});
