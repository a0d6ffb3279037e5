import { readFileSync } from 'node:fs';
import { appendFile, mkdtemp, readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { KUBELET_IDENTITY } from '../../../src/components/kubelet.ts';
import { KUBECTL, PKI } from '../../../src/components/topology.ts';
import { parseInventory } from '../../../src/pki/inventory.ts';
import { isSecret, stageOf, type Rotatable, type Stage } from '../../../src/pki/rotation.ts';
import { handOvers, installClient, MODES, startClients } from '../../helpers/api-client.ts';
import { killedAt } from '../../helpers/apply.ts';
import { company } from '../../helpers/company.ts';
import { KEYS } from '../../helpers/encryption-keys.ts';
import { installedLab } from '../../helpers/installed-lab.ts';
import { losePower, testLab, type TestLab } from '../../helpers/lab.ts';
import { issuedAgo } from '../../helpers/old-certificates.ts';

const hosts = ['cp-1', 'cp-2', 'cp-3', 'w-1'];
/** When every unit of ours was started, a line for each: systemd has no order for those that a pattern finds. */
const STARTED = `systemctl show -p Id,ActiveEnterTimestampMonotonic 'kube*' 'etcd.service' 'flanneld*' 'slipway*' containerd.service |
  awk -v RS= '{ print $1, $2 }' | sort`;

describe('the certificates of a cluster', () => {
  let lab: TestLab;
  beforeAll(async () => {
    lab = await testLab('soak-certs', { hosts: hosts.length, controlPlanes: 3 });
    await lab.ok('apply', '--yes');
  });
  afterAll(() => lab.down());

  /** A line for each certificate on each host, but for those of authorities. */
  async function issued(): Promise<string[]> {
    const found = await lab.everywhere(
      `for f in $(find ${PKI} -name '*.crt'); do openssl x509 -noout -text -in $f | grep -q CA:TRUE || echo $(hostname) $(sha256sum $f); done`,
    );
    return Object.values(found).flatMap((text) => text.split('\n'));
  }

  test('are all renewed without a restart', async () => {
    const [before, old] = [await lab.everywhere(STARTED), await issued()];
    await lab.ok('certs', 'renew', '--yes');
    expect(await lab.everywhere(STARTED)).toEqual(before);
    expect((await issued()).filter((line) => old.includes(line))).toEqual([]);
    await lab.ok('verify');
    expect((await lab.ok('apply', '--yes')).stderr).toContain('Nothing to change');
  });

  test('that end in a few days are renewed by apply without a restart, and those of kubelets by themselves', async () => {
    // A year less up to thirty days: the first has a day left.
    await issuedAgo(lab, 334);
    expect((await lab.slipway('certs', 'status')).exitCode).toBe(2);
    const lasts = `openssl x509 -noout -checkend ${200 * 86_400} -in ${KUBELET_IDENTITY}`;
    await lab.everywhere(`! ${lasts} && systemctl restart kubelet && timeout 120 sh -c 'until ${lasts}; do sleep 1; done'`);
    const [before, old] = [await lab.everywhere(STARTED), await issued()];
    await lab.ok('apply', '--yes');
    expect(await lab.everywhere(STARTED)).toEqual(before);
    expect(await issued()).not.toEqual(old);
    expect((await lab.slipway('certs', 'status')).exitCode).toBe(0);
    expect((await lab.ok('apply', '--yes')).stderr).toContain('Nothing to change');
  });

  test('that have all ended while it was switched off are renewed, and it is back', async () => {
    await issuedAgo(lab, 366);
    await losePower(lab, ...hosts);
    const { stdout } = await lab.slipway('certs', 'status', '-o', 'json');
    const { certificates } = JSON.parse(stdout) as { certificates: { host: string; days: number }[] };
    const onHosts = certificates.filter(({ host }) => host !== 'operator');
    expect(new Set(onHosts.map(({ host }) => host))).toEqual(new Set(hosts));
    expect(onHosts.filter(({ days }) => days >= 0)).toEqual([]);
    expect((await lab.slipway('verify')).exitCode).toBe(1);

    await lab.ok('certs', 'renew', '--yes');
    await lab.ok('verify');
    expect((await lab.slipway('certs', 'status')).exitCode).toBe(0);
    expect((await lab.ok('apply', '--yes')).stderr).toContain('Nothing to change');
  });
});

/** Kills a rotation in each of its stages, when the state directory has come to it and the hosts have only begun to. */
async function killedInEveryStage(lab: TestLab, args: readonly string[], name: Rotatable): Promise<void> {
  const file = join(lab.directory, `${lab.name}.state`, 'inventory.json');
  const next = (): Stage => stageOf(parseInventory(readFileSync(file, 'utf8'), { cluster: lab.name, file }), name);
  for (const stage of ['use', 'drop', 'forget']) {
    const signal = await killedAt(lab, args, (event) => event.code === 'step.done' && event.step.host === 'cp-2' && next() === stage);
    expect([stage, signal]).toEqual([stage, 'SIGKILL']);
    if (!isSecret(name) && stage !== 'forget')
      expect((await lab.slipway('certs', 'status')).stdout).toMatch(new RegExp(`${name} CA \\((new|previous)`));
  }
}

describe('authorities and keys', () => {
  let lab: TestLab;
  beforeAll(async () => {
    lab = await testLab('soak-rotate', { hosts: hosts.length, controlPlanes: 3 });
    await lab.ok('apply', '--yes');
    await installClient(lab, 'w-1');
    // As a pod: it has read the authority once, and a token.
    await lab.kubectl('create clusterrolebinding client --clusterrole=edit --serviceaccount=default:default');
    const token = await lab.kubectl('create token default --duration=24h');
    await lab.on('w-1', `cd /root/client && umask 077 && echo ${token} >token`);
  });
  afterAll(() => lab.down());

  /** What clients missed while a command ran; `killed`: after it was killed in every stage of the rotation of this. */
  async function missed(args: readonly string[], killed?: Rotatable): Promise<unknown[]> {
    // They have started just before, and read once whom to believe: who has not done so for two rotations knows nobody any more.
    await lab.on('w-1', `cp ${PKI}/ca.crt /root/client/ca.crt`);
    const clients = await startClients(lab, 'w-1');
    const begun = Date.now();
    if (killed) await killedInEveryStage(lab, [...args, '--yes'], killed);
    await lab.ok(...args, '--yes');
    const took = Math.round((Date.now() - begun) / 1000);
    const outcomes = await clients.end();
    for (const [i, { requests, failed, gap, sentOn }] of outcomes.entries())
      process.stderr.write(
        `${args.join(' ')} (${took} s), ${MODES[i]} connections: ${failed.length} of ${requests} requests failed, ${sentOn} were sent on, longest gap ${gap.toFixed(1)} s ${JSON.stringify(failed.slice(0, 3))}\n`,
      );
    // Raft drops a write that comes while the leadership is on its way: docs/configuration-changes.md.
    const moments = await handOvers(lab);
    const isDropped = (at: number): boolean => moments.some(([from, to]) => from <= at && at <= to);
    return outcomes.flatMap(({ failed }) => failed).filter(([at, method]) => !(method === 'write' && isDropped(at)));
  }

  test('are replaced while clients lose nothing; what the old authority vouched for is refused then', async () => {
    const before = await lab.on('w-1', `sha256sum ${PKI}/ca.crt`);
    const { stdout } = await lab.ok('kubeconfig');
    await lab.on('cp-1', `umask 077; echo ${Buffer.from(stdout).toString('base64')} | base64 -d >/root/old.yaml`);
    const asBefore = '/opt/slipway/bin/kubectl --kubeconfig=/root/old.yaml get namespace default -o name 2>&1 || :';
    expect(await lab.on('cp-1', asBefore)).toBe('namespace/default');
    expect(await missed(['certs', 'rotate-ca'], 'etcd')).toEqual([]);
    expect(await lab.on('w-1', `sha256sum ${PKI}/ca.crt`)).not.toBe(before);
    expect((await lab.slipway('certs', 'status')).stdout).not.toMatch(/ CA \((new|previous)/);
    expect(await lab.on('cp-1', asBefore)).toContain('Unauthorized');
    expect((await lab.ok('apply', '--yes')).stderr).toContain('Nothing to change');
    await lab.ok('verify');
  });

  test('of Secrets and tokens are replaced; etcd has no value of the old key', async () => {
    expect(await missed(['secrets', 'rotate'], 'encryption-key')).toEqual([]);
    expect(await lab.on('cp-1', KEYS)).toBe('k8s:enc:secretbox:v1:key-2');
    const snapshots = await lab.everywhere('grep -lF k8s:enc:secretbox:v1:key-2: /var/lib/slipway/snapshots/*.db 2>/dev/null || :');
    expect(Object.keys(snapshots).filter((host) => snapshots[host] !== '')).toEqual(['cp-1', 'cp-2', 'cp-3']);
    await lab.ok('verify');
  });

  test('make place for those of a company, also for one whose key is elsewhere, while clients lose nothing', async () => {
    const acme = await company(await mkdtemp(join(lab.directory, 'acme-')));
    const write = (name: string, text: string): Promise<void> => writeFile(join(lab.directory, name), text);
    const [clusters, members] = [await acme.authority('Acme Clusters'), await acme.authority('Acme etcd')];
    await write('ca.crt', clusters.certificate);
    await write('ca.key', clusters.key);
    await write('etcd.crt', members.certificate);
    await write('root.crt', acme.root.certificate);
    const given = ['--cert', 'ca.crt', '--key', 'ca.key', '--chain', 'root.crt'];
    expect(await missed(['certs', 'use-ca', 'kubernetes', ...given])).toEqual([]);
    // Who knows the company's root alone believes the API.
    await lab.on('cp-1', `echo ${Buffer.from(acme.root.certificate).toString('base64')} | base64 -d >/root/root.crt`);
    expect(await lab.kubectl('--certificate-authority=/root/root.crt get --raw /readyz')).toBe('ok');

    expect((await lab.ok('certs', 'use-ca', 'etcd', '--cert', 'etcd.crt', '--yes')).stderr).toContain('slipway certs requests');
    expect(await lab.slipway('certs', 'rotate-ca', 'etcd', '--yes')).toMatchObject({ exitCode: 5 });
    await lab.ok('certs', 'requests', '--out', 'csr');
    const requests = await readdir(join(lab.directory, 'csr'));
    for (const name of requests) await write(name, await acme.sign(await readFile(join(lab.directory, 'csr', name), 'utf8'), members));
    await lab.ok('certs', 'import', ...requests);
    expect(await missed(['certs', 'rotate-ca', 'etcd'])).toEqual([]);
    expect((await lab.ok('certs', 'status')).stdout).toContain('etcd CA (Acme etcd, external key)');
    expect((await lab.ok('apply', '--yes')).stderr).toContain('Nothing to change');
    await lab.ok('verify');
  });
});

describe('metrics-server', () => {
  /** Waits until it has something of w-1 that is newer than the call; else fails with its log. */
  const ASKS_AGAIN = `begun=$(date +%s)
until taken=$(${KUBECTL} get nodemetrics w-1 -o jsonpath='{.timestamp}') && [ "$(date -d "$taken" +%s)" -gt "$begun" ]; do
  [ "$(date +%s)" -lt $((begun + 90)) ] || { ${KUBECTL} -n kube-system logs -l k8s-app=metrics-server --tail=3; exit 1; }
  sleep 1
done`;
  let lab: TestLab;
  beforeAll(async () => {
    lab = await installedLab('pair');
    await appendFile(join(lab.directory, 'cluster.yaml'), '  addons: { metricsServer: true }\n');
    await lab.ok('apply', '--yes');
  });
  afterAll(() => lab.down());

  test.each(['first', 'second'])('reaches kubelets after the %s rotation of the authorities', async () => {
    await lab.ok('certs', 'rotate-ca', '--yes');
    // It would go on with the connection that it has.
    await lab.on('w-1', 'systemctl restart kubelet');
    await lab.on('cp-1', ASKS_AGAIN);
    await lab.ok('verify');
  });

  test.each([
    ['front-proxy', 'requestheader-client-ca-file', 'front-proxy-ca.crt'],
    ['kubelet-client', 'client-ca-file', 'client-ca.crt'],
  ])('is not told of the former %s when that alone was rotated', async (name, key, file) => {
    await lab.ok('certs', 'rotate-ca', name, '--yes');
    const told = await lab.kubectl(`-n kube-system get configmap extension-apiserver-authentication -o 'jsonpath={.data.${key}}'`);
    const lines = (text: string): string[] => text.trim().split(/\s+/).sort();
    expect(lines(told)).toEqual(lines(await lab.on('cp-1', `cat ${PKI}/${file}`)));
  });
});
