import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { execa } from 'execa';
import { pinnedImageTag } from '../../src/artifacts/catalog.ts';
import { quote } from '../../src/base/quote.ts';
import { BOOT_UNIT_FILE, APPLY_FIREWALL_RULES } from '../../src/components/forwarding.ts';
import { KUBECTL } from '../../src/components/topology.ts';
import { powerOff, powerOn } from '../../src/lab/index.ts';
import { requireRecord } from '../../src/lab/record.ts';
import { difference, FINGERPRINT } from './fingerprint.ts';
import { well } from './installed-lab.ts';
import { testLab, type TestLab } from './lab.ts';
import { withRoles } from './roles.ts';
import { helperScript } from './scripts.ts';

export const APT = 'DEBIAN_FRONTEND=noninteractive apt-get -q -y -o DPkg::Lock::Timeout=300 --no-install-recommends install';
/** Each host has a firewall that drops all that nobody asked for, in and through; SSH is what its administrator let in. */
const FIREWALLS: Readonly<Record<string, { set: string; reload: string; rules: string }>> = {
  'cp-1': {
    set: `${APT} ufw >/dev/null && ufw allow 22/tcp >/dev/null && ufw deny 6443/tcp >/dev/null && ufw --force enable >/dev/null && systemctl start ufw`,
    reload: 'ufw reload >/dev/null',
    rules: 'ufw show added; cat /etc/ufw/user.rules',
  },
  'w-1': {
    set: `${APT} firewalld >/dev/null && systemctl is-active firewalld`,
    reload: 'firewall-cmd -q --reload; systemctl restart firewalld',
    rules: "firewall-cmd --zone=public --list-all; { firewall-cmd --get-policies; firewall-cmd --get-zones; } | tr ' ' '\\n'",
  },
  'w-2': {
    set: `${APT} nftables >/dev/null\n${helperScript('nftables')}`,
    reload: 'systemctl reload nftables; systemctl restart nftables',
    rules: 'nft list table inet mine; cat /etc/nftables.conf',
  },
};
const hosts = Object.keys(FIREWALLS);

/**
 * ufw sets defaults of interfaces at each boot, and the kernel gives them to an interface that has no address yet: whether a host's own one has it by then
 * is a race between ufw and systemd-networkd.
 */
const FIREWALLED = `{ ${FINGERPRINT}
} | grep -v -E '^net[.]ipv[46][.]conf[.]host0[.]accept_(redirects|source_route) '`;

/** Has our own script reload firewalld, as when others are admitted. Where that flushes the rules of all, kube-proxy must be another one afterwards. Our watcher would race with it. */
const OWN_RELOAD = `set -e
systemctl stop slipway-forwarding
was=$(systemctl show -P InvocationID kube-proxy)
iptables -w -N CANARY && echo other >/run/slipway/firewalld && ${APPLY_FIREWALL_RULES}
until [ -z "$(systemctl show -P Job kube-proxy)" ]; do sleep 0.2; done
iptables -w -X CANARY 2>/dev/null || [ "$(systemctl show -P InvocationID kube-proxy)" != "$was" ]
systemctl start slipway-forwarding`;

/** Settings of each kind that exist only at runtime, and a permanent one that is removed at runtime. */
const RUNTIME_ONLY = `set -e
firewall-cmd -q --add-port=2222/tcp
firewall-cmd -q --add-rich-rule='rule family=ipv4 source address=192.0.2.1 drop'
firewall-cmd -q --remove-service=dhcpv6-client
firewall-cmd -q --zone=trusted --add-source=192.0.2.0/28
firewall-cmd -q --policy=allow-host-ipv6 --add-port=2223/tcp
firewall-cmd -q --direct --add-rule ipv4 raw PREROUTING 0 -s 192.0.2.2 -j DROP`;
const RUNTIME_SETTINGS = `firewall-cmd --zone=public --list-all; firewall-cmd --zone=trusted --list-sources
firewall-cmd --policy=allow-host-ipv6 --list-ports; firewall-cmd --direct --get-all-rules`;

/** Leads to the readiness port of CoreDNS. */
const TO_POD = JSON.stringify({
  apiVersion: 'v1',
  kind: 'Service',
  metadata: { name: 'web', namespace: 'kube-system' },
  spec: { type: 'NodePort', selector: { 'k8s-app': 'kube-dns' }, ports: [{ port: 8181, nodePort: 30181 }] },
});
const HAS_NODE_PORT = 'until iptables -w -t nat -S | grep -q "to-destination.*:8181"; do sleep 0.2; done';

/** Prints the times at which the boot unit ended and the network could start. */
const BOOT_ORDER = `set -e
systemctl -q is-active slipway-forwarding-boot
! journalctl -b | grep 'ordering cycle' || exit 1
systemctl show -P ActiveEnterTimestampMonotonic slipway-forwarding-boot
systemctl show -P ActiveEnterTimestampMonotonic network-pre.target`;

/** As of an ingress controller with hostNetwork; the kubelet stands in for it. */
function toHostNetwork(address: string): string {
  const metadata = { name: 'ingress', labels: { 'kubernetes.io/service-name': 'ingress' } };
  const service = { apiVersion: 'v1', kind: 'Service', metadata, spec: { type: 'NodePort', ports: [{ port: 10250, nodePort: 30250 }] } };
  const endpoints = { addressType: 'IPv4', ports: [{ name: '', port: 10250 }], endpoints: [{ addresses: [address] }] };
  const slice = { apiVersion: 'discovery.k8s.io/v1', kind: 'EndpointSlice', metadata, ...endpoints };
  return JSON.stringify({ apiVersion: 'v1', kind: 'List', items: [service, slice] });
}

/** Hosts whose firewall may flush everybody's rules. */
const FLUSHING = ['w-1', 'w-2'];
const HOST_PORT = 8053;
const LEADS_TO_POD = `iptables -w -t nat -S | grep -q -e '--dports ${HOST_PORT} '`;

/** As of an ingress controller with a hostPort. Annotations stand beside the ports in what containerd remembers of its network, and must not pass for them. */
function withHostPort(node: string): string {
  const annotations = { result: ',"result":{', capabilityArgs: ',"capabilityArgs":{"portMappings":[{}]}\\n' };
  const metadata = { name: `ingress-${node}`, namespace: 'kube-system', labels: { app: 'ingress' }, annotations };
  const ports = [{ containerPort: 1053, hostPort: HOST_PORT }];
  const container = { name: 'server', image: pinnedImageTag('image-coredns'), command: ['/coredns', '-dns.port', '1053'], ports };
  return JSON.stringify({ apiVersion: 'v1', kind: 'Pod', metadata, spec: { nodeName: node, containers: [container] } });
}

/** Declares the tests: hosts of a Debian release, each with another firewall, become a cluster and are given back. */
export function firewallTests(name: string, release: string, roles: Readonly<Record<string, string>> = {}): void {
  let lab: TestLab;
  const rules = async (): Promise<Record<string, string>> =>
    Object.fromEntries(await Promise.all(hosts.map(async (host) => [host, await lab.on(host, FIREWALLS[host]!.rules)])));
  const addressOf = (host: string): Promise<string> => lab.on(host, 'hostname -I | cut -d " " -f 1');
  const call = async (host: string, port: number, timeout = 20_000): Promise<unknown> =>
    execa('bash', ['-c', `exec 3<>/dev/tcp/${await addressOf(host)}/${port}`], { timeout });
  const create = (objects: string): Promise<string> => lab.on('cp-1', `printf %s ${quote(objects)} | ${KUBECTL} apply -f -`);
  let before: Record<string, string>;
  let runtime: string;
  let found: Record<string, string>;
  beforeAll(async () => {
    lab = await testLab(name, { hosts: 3, flags: ['--release', release] });
    const file = join(lab.directory, 'cluster.yaml');
    await writeFile(file, withRoles(await readFile(file, 'utf8'), roles));
    await Promise.all(hosts.map((host) => lab.on(host, FIREWALLS[host]!.set)));
    await lab.on('w-1', RUNTIME_ONLY);
    runtime = await lab.on('w-1', RUNTIME_SETTINGS);
    before = await rules();
    found = await lab.everywhere(FIREWALLED);
  });
  afterAll(() => lab.down());

  test('stay as they are, and let the cluster through', async () => {
    const { stdout } = await lab.ok('plan', '-v');
    expect(stdout).toContain('/etc/firewalld/policies/slipway-nodes.xml');
    await lab.ok('apply', '--yes');
    const added = await rules();
    for (const host of hosts) expect(difference(before[host]!, added[host]!).filter((line) => line.startsWith('-'))).toEqual([]);
    expect(await lab.on('cp-1', 'ufw status')).toContain('Status: active');
  });

  test('keep the runtime-only settings of firewalld', async () => {
    expect(await lab.on('w-1', 'firewall-cmd --get-policies')).toContain('slipway-nodes');
    expect(await lab.on('w-1', RUNTIME_SETTINGS)).toBe(runtime);
  });

  test('let a NodePort lead to what listens in another node’s own network', async () => {
    await create(toHostNetwork(await addressOf('cp-1')));
    await lab.on('w-2', 'until iptables -w -t nat -S | grep -q "to-destination.*:10250"; do sleep 0.2; done');
    await call('w-2', 30250);
  });

  test('block NodePorts from other networks, except those in allowFrom', async () => {
    await create(TO_POD);
    await lab.everywhere(HAS_NODE_PORT);
    const file = join(lab.directory, 'cluster.yaml');
    const text = await readFile(file, 'utf8');
    const callAll = async (timeout?: number): Promise<string[]> =>
      (await Promise.allSettled(hosts.map((host) => call(host, 30181, timeout)))).map(({ status }) => status);
    expect(await callAll()).toEqual(hosts.map(() => 'fulfilled'));

    // This machine is now outside the node networks.
    const nodeCidrs = `nodeCidrs: [${(await Promise.all(hosts.map(addressOf))).map((address) => `${address}/32`).join(', ')}]`;
    await writeFile(file, `${text}  network: { ${nodeCidrs} }\n`);
    await lab.ok('apply', '--yes');
    // The reload of firewalld may have flushed kube-proxy's rules.
    await lab.everywhere(HAS_NODE_PORT);
    expect(await callAll(3000)).toEqual(hosts.map(() => 'rejected'));

    // A node of an earlier release has another script and no boot unit.
    await lab.on('w-2', `rm ${BOOT_UNIT_FILE}; echo >>${APPLY_FIREWALL_RULES}`);
    const { exitCode, stderr } = await lab.slipway('apply', '--yes');
    expect([exitCode, stderr]).toEqual([5, expect.stringMatching(/(?=[^]*NODE_PORTS_IN_USE)(?=[^]*kube-system\/web: 30181)/)]);

    const { gateway } = await requireRecord(lab.name);
    await writeFile(file, `${text}  network: { ${nodeCidrs}, nodePorts: { allowFrom: [${gateway}/32] } }\n`);
    await lab.ok('apply', '--yes');
    expect(await callAll()).toEqual(hosts.map(() => 'fulfilled'));
  });

  test('let it through after they were reloaded and restarted', async () => {
    await create(FLUSHING.map(withHostPort).join('\n'));
    await lab.on('cp-1', `${KUBECTL} -n kube-system wait --for=condition=Ready pod -l app=ingress --timeout=120s`);
    await lab.on('w-1', OWN_RELOAD);
    for (const host of hosts) await lab.on(host, FIREWALLS[host]!.reload);
    // firewalld flushes everybody's rules, and tells nobody.
    await lab.everywhere("until iptables -w -S FORWARD | grep -q -e '-j SLIPWAY-FORWARD'; do sleep 0.2; done");
    // For that, kube-proxy and kube-router are restarted.
    await lab.everywhere('until [ -z "$(systemctl show -P Job kube-proxy kube-router)" ]; do sleep 0.2; done');
    expect((await lab.ok('plan')).stdout).toContain('Nothing to change');
    await lab.ok('verify');
  });

  test.each(FLUSHING)('still let a hostPort of %s lead to its pod then, as long as that is there', async (host) => {
    await lab.on(host, `timeout 60 sh -c ${quote(`until ${LEADS_TO_POD}; do sleep 0.2; done`)}`);
    await call(host, HOST_PORT);
    await lab.on('cp-1', `${KUBECTL} -n kube-system delete pod ingress-${host}`);
    await lab.on(host, `${APPLY_FIREWALL_RULES} && ! ${LEADS_TO_POD}`);
  });

  test('let it through after all hosts lost their power', async () => {
    await Promise.all(hosts.map((host) => powerOff({ name: lab.name, host })));
    await Promise.all(hosts.map((host) => powerOn({ name: lab.name, host })));
    await well(lab);
    for (const times of Object.values(await lab.everywhere(BOOT_ORDER))) {
      const [rulesAdded, networkStarts] = times.split('\n').map(Number);
      expect(rulesAdded).toBeLessThanOrEqual(networkStarts!);
    }
  });

  test('have their own rules, and only these, after a reset', async () => {
    // The reboot has discarded them.
    await lab.on('w-1', RUNTIME_ONLY);
    await lab.ok('reset', '--confirm', lab.name);
    const after = await rules();
    const left = await lab.everywhere(FIREWALLED);
    const changes = hosts.map((host) => [host, [...difference(before[host]!, after[host]!), ...difference(found[host]!, left[host]!)]]);
    expect(Object.fromEntries(changes)).toEqual({ 'cp-1': [], 'w-1': [], 'w-2': [] });
  });
}
