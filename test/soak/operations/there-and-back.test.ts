import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { difference } from '../../helpers/fingerprint.ts';
import { installedLab } from '../../helpers/installed-lab.ts';
import type { TestLab } from '../../helpers/lab.ts';
import { resultOf } from '../../helpers/result.ts';

/** What a running cluster may be given beside its defaults. */
const SETTINGS = `
  network:
    nodeCidrs: [@hosts@, 192.0.2.0/24]
    forwarding: accept
    metadataAccess: true
    proxy: { mode: nftables }
    flannel: { mtu: 1300 }
  runtime: { registryMirrors: [{ registry: registry.example.com, endpoints: ["https://mirror.example.com"] }] }
  api: { certSANs: [api.example.com] }
  addons:
    coredns: { stubDomains: { corp.example.com: [@first@] }, forwarders: ["@first@:5353"], replicas: 3, nodeLocalCache: true }
    metricsServer: true
    manifests: [own.yaml]
  components: { etcd: { args: { snapshot-count: 5000 } }, kube-apiserver: { args: { v: 1 } }, kubelet: { args: { max-pods: 50 } } }
  backup:
    schedule: yearly
    recipients: [age1zvkyg2lqzraa2lnjvqej32nkuu0ues2s82hzrye869xeexvn73equnujwj]
    to: [{ s3: { endpoint: "https://@first@:9000", bucket: backups, credentialsFile: access.ini } }]
  hardening: { privateUnits: true }
`;

const OWN_COREFILE = '\n  addons: { coredns: { corefile: { file: Corefile } } }\n';
/** Without the plugin `reload`. */
const corefile = (more: string): string => `.:1053 {\nhealth\nready\nkubernetes cluster.local\n${more}\n}\n`;
const ASK =
  'mount -t tmpfs tmpfs /mnt; echo nameserver 10.96.0.10 >/mnt/r; mount --bind /mnt/r /etc/resolv.conf; getent hosts own.example.com.';

/** Shell text: what the result of an installation leaves out. */
const ON_HOSTS = `iptables -w -S | grep -e SLIPWAY -e '^-P'
nft list tables 2>/dev/null | grep kube-proxy
echo "mtu $(cat /sys/class/net/flannel.1/mtu)"; cat /run/flannel/subnet.env; ip -o -4 address show dev lo | awk '{ print $4 }'
find /etc/systemd/system -printf '%m %p\\n'
systemctl list-units --all --plain --no-legend 'slipway-*' | awk '{ print $1, $2, $3 }'
[ ! -e /etc/kubernetes/pki/apiserver.crt ] || openssl x509 -noout -ext subjectAltName -in /etc/kubernetes/pki/apiserver.crt`;

const IN_CLUSTER = [
  'get secrets,apiservices,roles,rolebindings,poddisruptionbudgets -A -o name',
  `get nodes -o jsonpath='{range .items[*]}{.metadata.labels} {.spec.taints} {.status.capacity.pods}{"\\n"}{end}'`,
  `get -n kube-system configmap/coredns deployment/coredns -o jsonpath='{range .items[*]}{.data.Corefile}replicas {.spec.replicas}{"\\n"}{end}'`,
];

/** What shows, for each of the settings, that it has arrived. */
const REACHED = [
  '+ w-1: -P FORWARD ACCEPT',
  '- w-1: -A SLIPWAY-FORWARD -d 169.254.169.254/32',
  '+ w-1: table ip kube-proxy',
  '+ w-1: mtu 1300',
  '+ w-1: 169.254.20.10/32',
  '+ w-1: 600 /etc/systemd/system/kubelet.service',
  'registry.example.com/hosts.toml',
  'DNS:api.example.com',
  '+ cp-1: slipway-backup.timer loaded active',
  '/etc/slipway/backup/s3-1.credentials',
  '+ objects: corp.example.com:1053 {',
  ':5353 {',
  '+ objects: replicas 3',
  '+ objects: deployment.apps/metrics-server',
  '+ objects: configmap/own',
  '"disk":"ssd"',
];

/** What goes only with `reset`. */
const STAYS = [
  // Programs that nothing runs.
  /^\+ .* \/opt\/slipway\/(age|bin\/age|image-metrics-server|kubectl)\b/,
  // The address of the DNS cache, until the next boot.
  /^\+ \S+ 169\.254\.20\.10\/32$/,
];

describe('settings that come into the cluster file and leave it again', () => {
  let lab: TestLab;
  let text: string;
  let found: string;
  const write = (file: string, content: string): Promise<void> => writeFile(join(lab.directory, file), content);
  const resolved = (): Promise<string> => lab.on('w-1', `unshare --mount sh -c '${ASK}' | awk '{ print $1 }'`);

  /** Lines, each with its host before it. */
  async function look(): Promise<string> {
    const parts = [...Object.entries(await resultOf(lab)), ...Object.entries(await lab.everywhere(ON_HOSTS))];
    for (const command of IN_CLUSTER) parts.push(['objects', await lab.kubectl(command)]);
    return parts.flatMap(([where, lines]) => lines.split('\n').map((line) => `${where}: ${line.trim()}`)).join('\n');
  }
  async function bringTo(wanted: string): Promise<string[]> {
    await write('cluster.yaml', wanted);
    await lab.ok('apply', '--yes');
    expect((await lab.ok('apply', '--yes')).stderr).toContain('Nothing to change');
    return difference(found, await look());
  }

  beforeAll(async () => {
    lab = await installedLab('pair');
    text = (await readFile(join(lab.directory, 'cluster.yaml'), 'utf8')).trimEnd();
    await write('own.yaml', '{ apiVersion: v1, kind: ConfigMap, metadata: { name: own, namespace: default } }');
    await write('access.ini', '[default]\naws_access_key_id = somebody\naws_secret_access_key = not-a-real-one\n');
    await lab.everywhere('iptables -w -P FORWARD DROP');
    found = await look();
  });
  afterAll(() => lab.down());

  test('reach the hosts and the API', async () => {
    const first = /address: ([\d.]+)/.exec(text)![1]!;
    const settings = SETTINGS.replaceAll('@first@', first).replace('@hosts@', first.replace(/\d+$/, '0/24'));
    const marked = text.replace(/name: w-1,/, '$& labels: { disk: ssd }, taints: ["slow=yes:PreferNoSchedule"],');
    const changes = (await bringTo(marked + settings)).join('\n');
    expect(REACHED.filter((part) => !changes.includes(part))).toEqual([]);
  });

  test('the DNS cache retires, and metrics-server, whose pod knows it, leaves', async () => {
    await bringTo(`${text}\n  addons: { coredns: { nodeLocalCache: retiring } }\n`);
    await lab.kubectl('-n kube-system wait --for=delete pod -l k8s-app=metrics-server --timeout=120s');
  });

  test('so does a Corefile of one’s own', async () => {
    for (const address of ['192.0.2.7', '192.0.2.8']) {
      await write('Corefile', corefile(`hosts {\n${address} own.example.com\nfallthrough\n}`));
      await bringTo(text + OWN_COREFILE);
      expect(await resolved()).toBe(address);
    }
  });

  test('one with a mistake fails the run, and names are resolved as before', async () => {
    await write('Corefile', corefile('nonsense'));
    const { exitCode, stderr } = await lab.slipway('apply', '--yes');
    expect([exitCode, stderr]).toEqual([1, expect.stringContaining("Unknown directive 'nonsense'")]);
    expect(await resolved()).toBe('192.0.2.8');
  });

  test('and leave nothing behind that is in effect', async () => {
    expect((await bringTo(`${text}\n`)).filter((line) => !STAYS.some((pattern) => pattern.test(line)))).toEqual([]);
  });
});
