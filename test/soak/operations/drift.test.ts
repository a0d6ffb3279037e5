import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { sh } from '../../../src/base/quote.ts';
import { LOCAL_ETCDCTL } from '../../../src/components/etcd.ts';
import { ENDPOINT_PROBE } from '../../../src/providers/endpoint/node-local/steps.ts';
import { LEASES } from '../../../src/providers/network/flannel/flanneld.ts';
import { KUBECTL, PKI } from '../../../src/components/topology.ts';
import { quota, verify } from '../../helpers/breakages.ts';
import { repaired, ROUNDS } from '../../helpers/hands.ts';
import { installedLab } from '../../helpers/installed-lab.ts';
import type { TestLab } from '../../helpers/lab.ts';
import { callServer, startServer } from '../../helpers/server-pod.ts';

let lab: TestLab;
beforeAll(async () => {
  lab = await installedLab('trio');
});
afterAll(() => lab.down());

test('an etcd that has run out of space takes writes again', async () => {
  // Who has made room has not told it yet.
  await lab.on('cp-1', `${quota('65536')}; ${LOCAL_ETCDCTL} put /full yes 2>&1 | grep 'space exceeded'; ${quota('8589934592')}`);
  await lab.on('cp-1', `timeout 60 sh -c "until ${KUBECTL} create configmap later 2>&1 | grep 'space exceeded'; do sleep 0.5; done"`);
  await lab.ok('repair', '--yes');
  await lab.kubectl('create configmap later');
  expect((await lab.ok('status', '--drift')).stdout).toContain('No drift');
});

test('pods of CoreDNS that have read an edited Corefile, and read no other, answer as they should after a repair', async () => {
  const data = { Corefile: '.:1053 {\n health :8080\n ready :8181\n template ANY ANY {\n rcode NXDOMAIN\n }\n}\n' };
  await lab.kubectl(sh`-n kube-system patch configmap coredns --type merge -p ${JSON.stringify({ data })}`);
  await lab.kubectl('-n kube-system delete pods -l k8s-app=kube-dns');
  expect(Object.keys((await verify(lab, '--wait', '30')).failed)).toEqual(['dns']);
  await lab.ok('repair', '--yes');
  expect((await verify(lab)).failed).toEqual({});
  expect((await lab.ok('status', '--drift')).stdout).toContain('No drift');
});

test('a label and a taint that have left the cluster file while the API was down are still known as ours', async () => {
  const file = join(lab.directory, 'cluster.yaml');
  const text = await readFile(file, 'utf8');
  await writeFile(file, text.replace(/name: w-1,/, '$& labels: { slow: disk }, taints: ["slow=yes:PreferNoSchedule"],'));
  await lab.ok('apply', '--yes');
  await writeFile(file, text);
  await lab.on('cp-1', 'systemctl stop kube-apiserver');
  expect((await lab.ok('apply', '--yes')).stderr).toContain('no API server responds');
  await lab.ok('apply', '--yes');
  expect(await lab.kubectl("get node w-1 -o jsonpath='{.metadata.labels}{.spec.taints}'")).not.toContain('slow');
});

test('an API endpoint that is starting while hosts are read, and has read its files by then, gets its new certificate', async () => {
  const key = `${PKI}/api-endpoint.key`;
  const slow = '/run/systemd/system/api-endpoint.service.d';
  // It is starting until the first of its files is replaced.
  const settings = `[Service]\nTimeoutStartSec=300\nExecStartPost=/bin/sh -c 'until [ ${key} -nt ${slow} ]; do sleep 0.01; done'`;
  await lab.on('w-1', sh`mkdir ${slow}; printf '%s\n' ${settings} >${slow}/slow.conf; systemctl daemon-reload`);
  await lab.on('w-1', 'systemctl restart --no-block api-endpoint');
  await lab.on('w-1', 'until [ "$(systemctl show -P SubState api-endpoint)" = start-post ]; do sleep 0.05; done');
  await lab.ok('certs', 'renew', 'api-endpoint', '--yes');
  await lab.on('w-1', `rm -r ${slow}; systemctl daemon-reload`);
  expect(await lab.on('w-1', ENDPOINT_PROBE.script)).toBe('read');
  expect((await lab.ok('status', '--drift')).stdout).toContain('No drift');
});

test('a pod that was taken off the bridge is named, though new ones work, and connected again', async () => {
  const address = await startServer(lab, 'server');
  await lab.on('w-1', 'for link in $(ls /sys/class/net/cni0/brif); do ip link set $link nomaster; done');
  expect((await verify(lab)).failed['pod-links']?.message).toMatch(/^w-1: cut off from the bridge cni0: default\/server/);
  await lab.ok('repair', '--yes');
  await callServer(lab, address);
});

test('of two pods with one address none is ended, and one is named', async () => {
  const address = await startServer(lab, 'first');
  const before = address.replace(/\d+$/, (last) => String(Number(last) - 1));
  await lab.on('w-1', `cd ${LEASES}; rm ${address}; printf ${before} >last_reserved_ip.0`);
  expect(await startServer(lab, 'second')).toBe(address);
  const { exitCode, stderr } = await lab.slipway('repair', '--yes');
  expect([exitCode, stderr]).toEqual([1, expect.stringContaining('with an address that another pod was given: default/first')]);
  await lab.kubectl('delete pod first');
  expect((await lab.ok('status', '--drift')).stdout).toContain('No drift');
});

test('a pod from a former subnet of its node, whose bridge was deleted, is named', async () => {
  await startServer(lab, 'former');
  await lab.kubectl('delete node w-1');
  // The controller manager may give it the same one again.
  const node = { apiVersion: 'v1', kind: 'Node', metadata: { name: 'w-1' }, spec: { podCIDR: '10.244.9.0/24' } };
  await lab.on('cp-1', `${sh`echo ${JSON.stringify(node)}`} | ${KUBECTL} create -f -`);
  await lab.on('w-1', 'ip link delete cni0');
  const { exitCode, stderr } = await lab.slipway('repair', '--yes');
  expect([exitCode, stderr]).toEqual([1, expect.stringMatching(/another gateway than the bridge cni0: default\/former/)]);
  await lab.kubectl('delete pods -A --field-selector spec.nodeName=w-1');
  expect((await verify(lab)).failed).toEqual({});
});

test('a pod that runs twice, since the files of containerd were deleted, is named until it is deleted', async () => {
  await startServer(lab, 'twice');
  await lab.on('w-1', 'systemctl stop kubelet containerd; rm -rf /var/lib/containerd/*');
  await lab.ok('repair', '--yes');
  const { stdout } = await lab.ok('verify');
  expect(stdout).toMatch(/w-1: containerd has lost track of running containers, .*default\/twice/);
  await lab.kubectl('delete pods -A --field-selector spec.nodeName=w-1');
  expect((await lab.ok('verify')).stdout).not.toContain('has lost track');
});

test.each(ROUNDS)('every file, link and directory of a control plane and a worker is repaired: %s', (_, hands) => repaired(lab, hands));
