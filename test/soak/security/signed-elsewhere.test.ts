import { mkdtemp, readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, expect, test } from '@jest/globals';
import { PKI } from '../../../src/components/topology.ts';
import { removeHosts } from '../../../src/config/edit.ts';
import { sharedStep } from '../../../src/phases/steps/step-ids.ts';
import { killedAt, whenDone } from '../../helpers/apply.ts';
import { company } from '../../helpers/company.ts';
import { replaceHost } from '../../helpers/fresh-host.ts';
import { testLab, type TestLab } from '../../helpers/lab.ts';

let lab: TestLab;
afterEach(() => lab.down());

/** Gives the cluster an authority whose key is elsewhere; returns what has that sign all that is asked for. */
async function give(authority: string): Promise<() => Promise<void>> {
  const acme = await company(await mkdtemp(join(lab.directory, 'acme-')));
  await writeFile(join(lab.directory, 'ca.crt'), acme.root.certificate);
  await lab.ok('certs', 'use-ca', authority, '--cert', 'ca.crt', '--yes');
  return async () => {
    const directory = await mkdtemp(join(lab.directory, 'csr-'));
    await lab.ok('certs', 'requests', '--out', directory);
    const files = (await readdir(directory)).map((name) => join(directory, name));
    for (const file of files) await writeFile(file, await acme.sign(await readFile(file, 'utf8'), acme.root));
    await lab.ok('certs', 'import', ...files);
  };
}

async function install(authority: string): Promise<void> {
  const sign = await give(authority);
  await sign();
  await lab.ok('apply', '--yes');
}

async function expectWell(): Promise<void> {
  await lab.ok('verify');
  expect((await lab.ok('apply', '--yes')).stderr).toContain('Nothing to change');
}

test('a control plane that is added when the rotation of such an authority has just begun does not cost pods their time to read the new one', async () => {
  lab = await testLab('soak-elsewhere', { hosts: 2, controlPlanes: 2 });
  const file = join(lab.directory, 'cluster.yaml');
  const text = await readFile(file, 'utf8');
  await writeFile(file, removeHosts(text, ['cp-2']));
  await install('kubernetes');
  const rotate = ['certs', 'rotate-ca', 'kubernetes', '--yes'];
  expect(await killedAt(lab, rotate, whenDone(sharedStep))).toBe('SIGKILL');
  await writeFile(file, text);
  expect((await lab.slipway('join', 'cp-2', '--yes')).stderr).toContain('slipway certs rotate-ca kubernetes resumes the rotation');

  const served = await lab.on('cp-1', `sha256sum ${PKI}/*apiserver*.crt`);
  const { stdout, stderr } = await lab.ok(...rotate, '--quiet', '-o', 'json');
  expect([JSON.parse(stdout).waitsFor, stderr]).toEqual(['pods', expect.stringContaining('restart pods that talk to the API')]);
  expect(await lab.on('cp-1', `grep -c BEGIN ${PKI}/ca.crt`)).toBe('2');
  expect(await lab.on('cp-1', `sha256sum ${PKI}/*apiserver*.crt`)).toBe(served);

  expect((await lab.ok(...rotate)).stderr).toContain('Rotated in');
  await expectWell();
});

test('a member of etcd that is lost while the successor is waited for gets certificates of that', async () => {
  lab = await testLab('soak-elsewhere', { hosts: 3, controlPlanes: 3 });
  await install('etcd');
  const sign = await give('etcd');
  await replaceHost(lab, 'cp-3');
  await sign();
  expect((await lab.ok('certs', 'rotate-ca', 'etcd', '--yes')).stderr).toContain('Rotated in');
  await expectWell();
});
