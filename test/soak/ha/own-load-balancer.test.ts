import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { packageRoot } from '../../../src/base/package-root.ts';
import { testLab, type TestLab } from '../../helpers/lab.ts';
import { refused } from '../../helpers/refused.ts';
import { withRoles } from '../../helpers/roles.ts';

const NETWORK = 'network: { podCidr: 172.20.0.0/20, nodeCidrMaskSize: 25, serviceCidr: 172.21.0.0/24, clusterDomain: corp.internal }';

describe('a cluster with networks of its own choice, behind a load balancer on w-2', () => {
  let lab: TestLab;
  let text: string;
  const addressOf = (name: string): string => new RegExp(`name: ${name}, +address: ([\\d.]+)`).exec(text)![1]!;
  const wanting = (api: string): Promise<void> =>
    writeFile(join(lab.directory, 'cluster.yaml'), `${withRoles(text, { 'w-2': undefined })}  ${NETWORK}\n  api: { ${api} }\n`);
  const own = (): string => `endpoint: { host: ${addressOf('w-2')}, noticeSeconds: 3 }`;

  /** As the documentation has it, with one more line. */
  async function balance(more = ''): Promise<void> {
    const [documented] = /^listen api\n[^`]*?(?=^ +server )/m.exec(await readFile(join(packageRoot(), 'docs/networking.md'), 'utf8'))!;
    const config = `${documented}    ${more}\n    server cp-1 ${addressOf('cp-1')}:6443`;
    await lab.on('w-2', `cat >/etc/haproxy/haproxy.cfg <<'END'\n${config}\nEND\nsystemctl restart haproxy`);
  }

  beforeAll(async () => {
    lab = await testLab('soak-balancer');
    text = await readFile(join(lab.directory, 'cluster.yaml'), 'utf8');
    await lab.on('w-2', 'command -v haproxy || { apt-get update -q && apt-get install -qy haproxy; }');
    await wanting(own());
  });
  afterAll(() => lab.down());

  test('is told why a load balancer that asks for /readyz finds no API server', async () => {
    await balance('option httpchk GET /readyz\n    default-server check check-ssl verify none');
    const { exitCode, stderr } = await lab.slipway('apply', '--yes');
    expect([exitCode, stderr]).toEqual([1, expect.stringMatching(/could not wait until the load balancer at [^]* answer 401 /)]);
  });

  test('is installed behind the documented one', async () => {
    await balance();
    expect((await lab.ok('apply', '--yes')).stderr).toContain(`Every node can reach the API: ${addressOf('w-2')}:6443 on 2 nodes`);
  });

  test('changes to the load balancers on its nodes, while its certificates keep the former name', async () => {
    await wanting('endpoint: node-local');
    await refused(lab, ['apply --yes'], { code: 'ENDPOINT_IN_USE' });
    await wanting(`certSANs: [${addressOf('w-2')}]`);
    expect((await lab.ok('apply', '--yes')).stderr).toContain('Every node can reach the API: 127.0.0.1:6444 on 2 nodes');
  });

  test('changes back, and its nodes give up theirs', async () => {
    await wanting(own());
    await lab.ok('apply', '--yes');
    for (const host of ['cp-1', 'w-1']) expect(await lab.on(host, "pgrep haproxy; find /etc -name 'api-endpoint*'")).toBe('');
    expect((await lab.ok('apply', '--yes')).stderr).toContain('Nothing to change');
  });
});
