import { setTimeout as delay } from 'node:timers/promises';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { sh } from '../../../src/base/quote.ts';
import { programOf } from '../../../src/base/scripts.ts';
import { LOCAL_ETCDCTL } from '../../../src/components/etcd.ts';
import { powerOff, powerOn } from '../../../src/lab/index.ts';
import { installClient, MODES, startClients } from '../../helpers/api-client.ts';
import { testLab, type TestLab } from '../../helpers/lab.ts';
import { untilNone } from '../../helpers/scenarios.ts';

const HEALTH = `${LOCAL_ETCDCTL} endpoint health --cluster 2>&1`;

let lab: TestLab;
beforeAll(async () => {
  lab = await testLab('soak-ha', { hosts: 5, controlPlanes: 3 });
  await lab.ok('apply', '--yes');
  await installClient(lab, 'w-1');
});
afterAll(() => lab.down());

/** Seconds since 1970 at which the worker's load balancer said that of a server, since a moment. */
async function balancerSaid(host: string, what: 'DOWN' | 'UP', since: number): Promise<number> {
  const line = await lab.on(
    'w-1',
    `until journalctl -q --no-pager -u api-endpoint -o short-unix --since @${Math.floor(since)} | grep -F "/${host} is ${what}" | tail -n 1 | grep .; do sleep 0.1; done`,
  );
  return Number(line.split(' ')[0]);
}

test.each(['cp-1', 'cp-2', 'cp-3'])(
  'the API stays up for a client on a worker while %s has no power, and it comes back by itself',
  async (host) => {
    const other = host === 'cp-1' ? 'cp-2' : 'cp-1';
    const clients = await startClients(lab, 'w-1');
    const off = Date.now() / 1000;
    await powerOff({ name: lab.name, host });
    const down = await balancerSaid(host, 'DOWN', off);
    // Long enough to see what only happens when a lease has ended: scheduler and controller manager change their leaders.
    await lab.on(other, `until [ "$(date +%s)" -ge ${Math.ceil(down) + 20} ]; do sleep 0.2; done`);
    const on = Date.now() / 1000;
    await powerOn({ name: lab.name, host });
    await balancerSaid(host, 'UP', on);
    await lab.on(other, `until [ "$(${HEALTH} | grep -c 'is healthy')" = 3 ]; do sleep 0.5; done`);
    const outcomes = await clients.end();
    for (const [i, { requests, failed, gap }] of outcomes.entries()) {
      process.stderr.write(
        `${host} off, ${MODES[i]} connections: ${failed.length} of ${requests} requests failed, longest gap ${gap.toFixed(1)} s; the balancer knew ${(down - off).toFixed(1)} s after the order\n`,
      );
      expect(failed.filter(([at]) => at > down)).toEqual([]);
      expect(requests).toBeGreaterThan(100);
    }
    await lab.ok('verify');
  },
);

const ASK_POD = programOf('checks/dns-lookup.bash').replace('/53"', '/1053"');
const cutOff = (how: '-I' | '-D'): string =>
  ['INPUT', 'OUTPUT'].map((chain) => `iptables ${how} ${chain} -p tcp --dport 2380 -j DROP`).join('; ');

// Each pod of CoreDNS is connected to one of the three.
test.each([
  ['cp-1', 'is stopped', 'systemctl stop etcd', 'systemctl start etcd'],
  ['cp-2', 'hangs', 'systemctl kill --signal STOP etcd', 'systemctl kill --signal CONT etcd'],
  ['cp-3', 'is cut off from its peers', cutOff('-I'), cutOff('-D')],
])('CoreDNS learns of a Service while etcd on %s %s, and that API server comes back with it', async (host, _, breaks, repairs) => {
  const other = host === 'cp-1' ? 'cp-2' : 'cp-1';
  const pods = await lab.kubectl("-n kube-system get pods -l k8s-app=kube-dns -o 'jsonpath={.items[*].status.podIP}'");
  await lab.on(host, breaks);
  try {
    await lab.on(other, `until ${LOCAL_ETCDCTL} endpoint health; do sleep 1; done; kubectl create service clusterip ${host} --tcp 80`);
    for (const pod of pods.split(' ')) {
      const lookup = sh`timeout 2 bash -c ${ASK_POD} ${pod} ${host}.default.svc.cluster.local`;
      await lab.on('w-1', untilNone(`${lookup} | grep -q 'NOERROR .' || echo unknown`, 180));
    }
    // Which is what a load balancer of the user's looks at.
    await lab.on(host, untilNone('ss -Hltn sport = :6443', 180));
    expect((await lab.ok('status')).stdout).toContain('is unhealthy');
    expect(await lab.on(host, 'systemctl show -P SubState kube-apiserver')).toBe('start-pre');
  } finally {
    await lab.on(host, repairs);
  }
  await lab.ok('verify', '--wait', '120');
  expect(await lab.on(host, 'systemctl is-active kube-apiserver-fence')).toBe('active');
});

test('without a quorum no API server is ended, and those whose members come back start anew', async () => {
  const lost = ['cp-2', 'cp-3'];
  const processes = (): Promise<string[]> =>
    Promise.all(['cp-1', ...lost].map((host) => lab.on(host, 'systemctl show -P MainPID kube-apiserver')));
  const before = await processes();
  await Promise.all(lost.map((host) => lab.on(host, 'systemctl stop etcd')));
  // The outage itself: longer than a fence takes.
  await delay(90_000);
  expect(await processes()).toEqual(before);
  await lab.ok('repair', '--yes');
  expect((await processes()).map((pid) => before.includes(pid))).toEqual([true, false, false]);
  await lab.ok('verify');
});

test('connections from before a reload do not stay with an API server that has lost its etcd', async () => {
  const former = await lab.on('w-1', 'pgrep -n haproxy');
  // It no longer knows what it has read.
  await lab.on('w-1', 'rm /run/api-endpoint/haproxy.cfg');
  await lab.ok('repair', '--yes');
  await lab.ok('verify');
  const connections = `ss -Htnp state established dport = :6443 | awk '/pid=${former},/ { print $4 }'`;
  const [address] = (await lab.on('w-1', connections)).split(':');
  const [host] = Object.entries(await lab.everywhere('hostname -I')).find(([, own]) => own.split(' ').includes(address!))!;

  // Nothing helps on that side, as when the whole host hangs.
  await lab.on(host, 'systemctl stop kube-apiserver-fence etcd');
  // By themselves they would stay for five minutes.
  await lab.on('w-1', untilNone(connections, 120));
  expect(await lab.on('w-1', 'journalctl -o cat -u api-endpoint-watch')).toContain(`ending the former worker ${former}`);
  expect(await lab.on('w-1', 'systemctl show -P NRestarts api-endpoint')).toBe('0');
  await lab.ok('repair', '--yes');
  expect(await lab.on(host, 'systemctl is-active kube-apiserver-fence')).toBe('active');
  expect(await lab.kubectl('get events --field-selector reason=NodeNotReady,involvedObject.name=w-1 -o name')).toBe('');
});
