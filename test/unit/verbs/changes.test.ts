import { describe, expect, test } from '@jest/globals';
import { isSlipwayError, type SlipwayErrors } from '../../../src/base/errors.ts';
import { emptyState, type HostState } from '../../../src/engine/state.ts';
import type { Context } from '../../../src/phases/context/context.ts';
import { fixedValues, MADE_WITH, MADE_WITH_PROBE, madeWithText } from '../../../src/view/fixed.ts';
import { MEMBERS_PROBE } from '../../../src/view/members.ts';
import { NODES_PROBE } from '../../../src/view/nodes.ts';
import { RUNNING_PROBE } from '../../../src/view/running.ts';
import { refuseChanges, refuseMisidentifiedHosts, refuseMisidentifiedServer } from '../../../src/checks/guards/changes.ts';
import { unmanagedWarnings } from '../../../src/checks/guards/unmanaged-nodes.ts';
import { membersProbe } from '../../helpers/member-lines.ts';
import { nodesProbe } from '../../helpers/node-lines.ts';
import { contextOf } from '../phases/context.ts';

const VERSION = contextOf().versions.kubernetes;

/** What the probe prints on a control plane and on a worker of a cluster as the default file makes it. */
const printed: Record<string, string> = {
  'cp-1': `runs kube-apiserver ${VERSION}
flag kube-apiserver service-cluster-ip-range=10.96.0.0/16
flag kube-apiserver service-account-issuer=https://kubernetes.default.svc.cluster.local
runs kube-controller-manager ${VERSION}
flag kube-controller-manager cluster-cidr=10.244.0.0/16
flag kube-controller-manager node-cidr-mask-size=24
flag kube-controller-manager service-cluster-ip-range=10.96.0.0/16
runs kubelet ${VERSION}
flag etcd data-dir=/var/lib/etcd
flag flanneld kube-subnet-mgr=true`,
  'w-1': `runs kubelet ${VERSION}
flag flanneld kube-subnet-mgr=true`,
};

function running(of: Context, change: (text: string, host: string) => string = (text) => text): Context {
  const states = Object.fromEntries(
    Object.entries(printed).map(([host, text]): [string, HostState] => [
      host,
      { ...emptyState, ...of.states[host], probes: { ...of.states[host]?.probes, [RUNNING_PROBE.name]: change(text, host) } },
    ]),
  );
  return { ...of, states };
}

function refusals(context: Context): string[] {
  try {
    refuseChanges(context);
    return [];
  } catch (error) {
    if (!isSlipwayError(error)) throw error;
    expect(error.category).toBe('refused');
    return ('errors' in error ? (error as SlipwayErrors).errors : [error]).map(
      ({ code, message, hint }) => `${code} ${message} -> ${hint}`,
    );
  }
}

describe('what a running cluster cannot change', () => {
  test('hosts without a cluster, and the cluster as it is, are fine', () => {
    expect(refusals(contextOf())).toEqual([]);
    expect(refusals(running(contextOf()))).toEqual([]);
  });

  test.each([
    ['1.34.4', 'slipway upgrade --to 1.36.3 upgrades the cluster; to leave it as it is, write version: 1.34.4 to the cluster file'],
    ['1.38.0', 'write version: 1.38.0 to the cluster file; slipway upgrade --rollback rolls back the last upgrade'],
  ])('another version than %s, which runs', (version, way) => {
    const context = contextOf('  kubernetes: { version: 1.36.3 }');
    expect(refusals(running(context, (text) => text.replaceAll(VERSION, version)))).toEqual([
      `VERSION_FIXED kubernetes.version is 1.36.3, and the cluster runs ${version} (cp-1) -> ${way}`,
    ]);
  });

  test('a restore on hosts of another version is not sent to an upgrade that needs etcd', () => {
    const context = { ...contextOf('  kubernetes: { version: 1.36.3 }'), intent: { verb: 'restore', driftOnly: false } };
    expect(refusals(running(context))).toEqual([
      expect.stringMatching(/^VERSION_FIXED .* -> an upgrade cannot resume or roll back while etcd is down: .*slipway reset/),
    ]);
    expect(refusals(running(context, (text) => text.replaceAll(VERSION, '1.36.8')))).toEqual([
      expect.stringContaining('-> write version: 1.36.8 to the cluster file, and restore again'),
    ]);
  });

  test('a node that lags behind the API servers may catch up while none of them answers; without them the nodes are the cluster', () => {
    const lagging = (text: string, host: string): string => (host === 'w-1' ? text.replace(VERSION, '1.35.4') : text);
    expect(refusals(running(contextOf(), lagging))).toEqual([]);
    const alone = (text: string, host: string): string => (host === 'w-1' ? text.replace(VERSION, '1.35.4') : '');
    expect(refusals(running(contextOf(), alone))).toEqual([expect.stringContaining('and the cluster runs 1.35.4 (w-1)')]);
  });

  test.each([
    ['podCidr: 10.200.0.0/16', 'network.podCidr is 10.200.0.0/16, and the cluster was made with 10.244.0.0/16 (--cluster-cidr on cp-1)'],
    ['nodeCidrMaskSize: 25', 'network.nodeCidrMaskSize is 25, and the cluster was made with 24 (--node-cidr-mask-size on cp-1)'],
    [
      'serviceCidr: 10.97.0.0/16',
      'network.serviceCidr is 10.97.0.0/16, and the cluster was made with 10.96.0.0/16 (--service-cluster-ip-range on cp-1)',
    ],
    ['clusterDomain: k8s.internal', 'network.clusterDomain is k8s.internal, and the cluster was made with cluster.local (cp-1)'],
  ])('%s', (field, message) => {
    expect(refusals(running(contextOf(`  network: { ${field} }`)))).toEqual([expect.stringContaining(`FIELD_FIXED ${message} -> write `)]);
  });

  describe('the issuer of tokens', () => {
    const OURS = 'https://kubernetes.default.svc.cluster.local';
    const OWN = 'https://tokens.example';
    const file = (issuer: string): string => `  components: { kube-apiserver: { args: { service-account-issuer: "${issuer}" } } }`;
    const madeWith = (issuer: string, text: string, domain = 'cluster.local'): Context =>
      running(contextOf(text), (printed) => `${printed.replace(OURS, issuer)}\ndomain ${domain}`);

    test.each([
      [OURS, file(OWN), `${OWN}, and the cluster was made with the default`],
      [OWN, '', `the default, and the cluster was made with ${OWN}`],
      [OWN, file(`${OWN}/2`), `${OWN}/2, and the cluster was made with ${OWN}`],
    ])('%s stays, and is refused by its own name', (issuer, text, message) => {
      expect(refusals(madeWith(issuer, text))).toEqual([expect.stringContaining(`args.service-account-issuer is ${message} (cp-1)`)]);
    });

    test.each([OWN, OURS])('%s in the cluster file does not hide another domain', (issuer) => {
      expect(refusals(madeWith(issuer, file(issuer)))).toEqual([]);
      const changed = madeWith(issuer, `${file(issuer)}\n  network: { clusterDomain: k8s.internal }`);
      expect(refusals(changed)[0]).toContain('network.clusterDomain is k8s.internal, and the cluster was made with cluster.local');
      expect(fixedValues(changed)['network.clusterDomain']).toBe('cluster.local');
    });

    test('counts more than a kubelet’s file that was edited, where it is ours', () => {
      expect(refusals(madeWith(OURS, '', 'edited.local'))).toEqual([]);
    });
  });

  test('where etcd and flannel have what they keep', () => {
    const moved = running(contextOf(), (text) => text.replace('data-dir=/var/lib/etcd', 'data-dir=/srv/etcd'));
    expect(refusals(moved)).toEqual([
      expect.stringContaining(
        'FIELD_FIXED components.etcd.args.data-dir is /var/lib/etcd, and the cluster was made with /srv/etcd (--data-dir on cp-1)',
      ),
    ]);
    const store = '  network: { flannel: { store: etcd } }';
    expect(refusals(running(contextOf(store)))).toEqual([
      expect.stringContaining(
        'FIELD_FIXED network.flannel.store is etcd, and the cluster was made with kubernetes (--kube-subnet-mgr on cp-1)',
      ),
    ]);
    const inEtcd = (text: string): string => text.replaceAll('kube-subnet-mgr=true', 'etcd-prefix=/coreos.com/network');
    expect(refusals(running(contextOf(store), inEtcd))).toEqual([]);
    expect(refusals(running(contextOf(), inEtcd))).toEqual([
      expect.stringContaining(
        'FIELD_FIXED network.flannel.store is kubernetes, and the cluster was made with etcd (--etcd-prefix on cp-1)',
      ),
    ]);
  });

  test("the API server's prefix in etcd is not taken for flannel's", () => {
    const prefixed = running(contextOf(), (text) => `flag kube-apiserver etcd-prefix=/registry\n${text}`);
    expect(refusals(prefixed)).toEqual([]);
    expect(fixedValues(prefixed)).toEqual(fixedValues(contextOf()));
  });

  test('a backup notes what runs, and what the file says only where nothing does', () => {
    const edited = contextOf('  network: { podCidr: 10.200.0.0/16, clusterDomain: k8s.internal, flannel: { store: etcd } }');
    const made = {
      'network.podCidr': '10.244.0.0/16',
      'network.nodeCidrMaskSize': '24',
      'network.serviceCidr': '10.96.0.0/16',
      'network.clusterDomain': 'cluster.local',
      'components.kube-apiserver.args.service-account-issuer': 'the default',
      'network.flannel.store': 'kubernetes',
    };
    expect(fixedValues(running(edited))).toEqual(made);
    expect(fixedValues(contextOf())).toEqual(made);
    const inEtcd = running(contextOf(), (text) => text.replaceAll('kube-subnet-mgr=true', 'etcd-prefix=/coreos.com/network'));
    expect(fixedValues(inEtcd)).toEqual({ ...made, 'network.flannel.store': 'etcd' });
  });

  test('a worker has no say in it, though it is the first host of the file', () => {
    const workerFirst = contextOf('', (cluster) => ({ ...cluster, hosts: cluster.hosts.toReversed() }));
    const lies = 'flag kube-controller-manager cluster-cidr=10.6.0.0/16\nflag etcd data-dir=/srv\nflag flanneld etcd-prefix=/x';
    const lied = running(workerFirst, (text, host) => (host === 'w-1' ? lies : text));
    expect(refusals(lied)).toEqual([]);
    expect(fixedValues(lied)).toEqual(fixedValues(contextOf()));
  });

  describe('where no daemon tells', () => {
    const record = madeWithText(contextOf());
    const recorded = (spec: string, { members = 'data', text = record } = {}): Context => ({
      ...contextOf(spec),
      states: { 'cp-1': { ...emptyState, probes: { [MEMBERS_PROBE.name]: members, [MADE_WITH_PROBE.name]: text } } },
    });
    const POD_CIDR = '  network: { podCidr: 10.200.0.0/16 }';

    test.each([
      [POD_CIDR, '10.244.0.0/16'],
      ['  network: { nodeCidrMaskSize: 25 }', '24'],
      ['  network: { serviceCidr: 10.97.0.0/16 }', '10.96.0.0/16'],
      ['  network: { clusterDomain: k8s.internal }', 'cluster.local'],
      ['  network: { flannel: { store: etcd } }', 'kubernetes'],
      ['  components: { kube-apiserver: { args: { service-account-issuer: "https://tokens.example" } } }', 'the default'],
    ])('the record of a member refuses%s, and stays as it is', (spec, was) => {
      expect(refusals(recorded(spec))).toEqual([expect.stringContaining(`the cluster was made with ${was} (${MADE_WITH} on cp-1)`)]);
      expect(madeWithText(recorded(spec))).toBe(record);
    });

    test('it agrees with the file that it was made from', () => {
      expect(refusals(recorded(''))).toEqual([]);
    });

    test('that of an installation which ended before etcd had data binds nobody', () => {
      expect(refusals(recorded(POD_CIDR, { members: '' }))).toEqual([]);
      expect(madeWithText(recorded(POD_CIDR, { members: '' }))).toContain('network.podCidr=10.200.0.0/16\n');
    });

    test('one that was edited is mended by what runs', () => {
      const edited = running(recorded('', { text: record.replace('10.244.', '10.6.') }));
      expect([refusals(edited), madeWithText(edited)]).toEqual([[], record]);
    });

    test('nothing is taken from it that is no value', () => {
      expect(refusals(recorded('', { text: 'network.podCidr=\u001b[2J\nnetwork.serviceCidr=' }))).toEqual([]);
    });
  });

  describe('who its hosts are', () => {
    const installedAs = (host: string, was: string, of = contextOf()): Context => {
      return { ...of, facts: { ...of.facts, [host]: { ...of.facts[host]!, cluster: { name: 'kubernetes', host: was } } } };
    };

    test('another name', () => {
      expect(refusals(installedAs('w-1', 'w-1'))).toEqual([]);
      expect(refusals(installedAs('w-1', 'db-1'))).toEqual([
        'NODE_RENAMED w-1 was installed as db-1, and a node keeps its name -> write name: db-1 again; to rename it afterward, remove it (slipway remove db-1) and add it again with slipway join',
      ]);
    });

    test('a copy of another host', () => {
      expect(refusals(installedAs('w-1', 'w-2', installedAs('w-2', 'w-2')))).toEqual([
        expect.stringContaining(
          'HOST_CLONED w-1 was installed as w-2, which is another host of the cluster file: its disk is a copy -> reinstall its operating system',
        ),
      ]);
    });

    test('is not removed under another name', () => {
      expect(() => refuseMisidentifiedHosts({ ...installedAs('w-1', 'db-1'), limit: ['w-1'] })).toThrow('was installed as db-1');
      expect(() => refuseMisidentifiedHosts({ ...installedAs('w-1', 'db-1'), limit: ['w-2'] })).not.toThrow();
    });

    test('two addresses that were mixed up lead to no reset of the control plane for a worker', () => {
      const swapped = installedAs('w-1', 'cp-1', installedAs('cp-1', 'w-1'));
      expect(refusals(swapped)).toEqual(Array(2).fill(expect.stringContaining('correct the addresses')));
      expect(() => refuseMisidentifiedServer({ ...swapped, limit: ['w-1'] })).toThrow('w-1 was installed as cp-1');
      expect(() => refuseMisidentifiedServer(swapped)).not.toThrow();
      expect(() => refuseMisidentifiedServer({ ...installedAs('w-1', 'cp-1', installedAs('cp-1', 'cp-1')), limit: ['w-1'] })).not.toThrow();
    });

    test('another address of a member of etcd', () => {
      const of = contextOf();
      const list = (address: string): Context => {
        const members = [
          'data',
          ...[
            ['cp-1', address],
            ['cp-2', '10.0.0.99'],
          ].map(([name, at], i) => `member, ${i}abc, started, ${name}, https://${at}:2380, https://${at}:2379, false`),
        ].join('\n');
        return { ...of, states: { 'cp-1': { ...emptyState, probes: { [MEMBERS_PROBE.name]: membersProbe(members) } } } };
      };
      const own = of.cluster.hosts[0]!.privateAddress!;
      expect(refusals(list(own))).toEqual([]);
      expect(refusals(list('10.9.9.9'))).toEqual([
        `MEMBER_MOVED cp-1 has the address ${own}, but is an etcd member at 10.9.9.9 -> a member keeps its address: write 10.9.9.9 again, or remove it (slipway remove cp-1, with --dead if 10.9.9.9 is gone) and join it with its new one`,
      ]);
    });
  });

  describe('another backend of flannel', () => {
    const changed = (backend: string): Context => {
      const of = running(contextOf(`  network: { flannel: { backend: ${backend} } }`));
      const nodes = nodesProbe(['cp-1', 'w-1', 'w-2'].map((name) => `backend ${name} vxlan\nversion ${name} v${VERSION}`).join('\n'));
      return {
        ...of,
        states: { ...of.states, 'cp-1': { ...of.states['cp-1']!, probes: { ...of.states['cp-1']!.probes, [NODES_PROBE.name]: nodes } } },
      };
    };

    test('cuts pods off from each other, which somebody must accept', () => {
      expect(refusals(changed('vxlan'))).toEqual([]);
      expect(refusals(changed('host-gw'))).toEqual([
        'OUTAGE_NOT_ACCEPTED network.flannel.backend is host-gw, and cp-1, w-1 and w-2 have another one: while they change, pods on different nodes do not reach each other -> all nodes change at once, in some seconds; to accept the outage: slipway apply --accept-outage',
      ]);
      expect(refusals({ ...changed('host-gw'), outageAccepted: true })).toEqual([]);
    });

    test('is told by the file of a flanneld that runs, where the API does not tell it', () => {
      const told = (active: string): Context => {
        const of = running(contextOf('  network: { flannel: { backend: host-gw } }'), (text) => `${text}\nbackend vxlan`);
        const unit = { loaded: true, enabled: true, active, needsReload: false, restarts: 0, digest: 'a' };
        return { ...of, states: { ...of.states, 'w-1': { ...of.states['w-1']!, units: { 'flanneld.service': unit } } } };
      };
      expect(refusals(told('active'))).toEqual([expect.stringMatching(/^OUTAGE_NOT_ACCEPTED .* and w-1 has another one/)]);
      expect(refusals(told('activating'))).toEqual([]);
      expect(refusals({ ...told('active'), intent: { verb: 'restore', driftOnly: false } })).toEqual([]);
    });

    test('is for all nodes or none, whoever accepts what', () => {
      expect(refusals({ ...changed('host-gw'), outageAccepted: true, limit: ['cp-1', 'w-1'] })).toEqual([
        expect.stringContaining(
          'BACKEND_SPLIT network.flannel.backend is host-gw, and cp-1, w-1 and w-2 have another one; without w-2 the pod network',
        ),
      ]);
    });
  });

  test('all at once', () => {
    expect(refusals(running(contextOf('  network: { podCidr: 10.200.0.0/16, serviceCidr: 10.97.0.0/16 }')))).toHaveLength(2);
  });

  test('a control plane that would only become a worker', () => {
    const of = contextOf('', (cluster) => ({
      ...cluster,
      hosts: cluster.hosts.map((host) => (host.name === 'w-1' ? { ...host, roles: ['worker'] } : host)),
    }));
    const unit = { loaded: true, enabled: true, active: 'active', needsReload: false, restarts: 0, digest: 'a' };
    const facts = { ...of.facts, 'w-1': { ...of.facts['w-1']!, cluster: { name: 'kubernetes' } } };
    const states = {
      'w-1': { ...emptyState, units: { 'kube-apiserver.service': unit, 'etcd.service': unit }, probes: { members: 'data' } },
    };
    expect(refusals({ ...of, facts, states })).toEqual([
      'ROLE_CHANGED w-1 is worker in the cluster file, and still has the role control-plane and etcd in the cluster -> write its roles as they were, remove it with slipway remove w-1, then add it with its new roles: slipway join',
    ]);
    expect(() => refuseMisidentifiedHosts({ ...of, facts, states, limit: ['w-1'] })).toThrow('still has the role control-plane and etcd');
    expect(() => refuseMisidentifiedHosts({ ...of, facts, states, limit: ['w-2'] })).not.toThrow();
  });

  test('the removal of a dead worker that etcd lists as a member', () => {
    const members = membersProbe('member, 1abc, started, w-1, https://10.0.0.21:2380, x, false');
    const context = { ...contextOf(), states: { 'cp-1': { ...emptyState, probes: { members } } } };
    expect(() => refuseMisidentifiedHosts({ ...context, limit: ['w-1'] })).toThrow('still has the role etcd');
    expect(() => refuseMisidentifiedHosts({ ...context, limit: ['w-2'] })).not.toThrow();
  });

  test('the name that nodes still reach the API at, unless it stays in the certificates', () => {
    const sent = (spec: string, told = 'cp-1'): string[] =>
      refusals(running(contextOf(spec), (text, host) => (host === told ? `${text}\nendpoint old.example.com` : text)));
    for (const spec of ['', '  api: { endpoint: { host: new.example.com } }'])
      expect(sent(spec)).toEqual([expect.stringMatching(/^ENDPOINT_IN_USE nodes reach the API at old\.example\.com, /)]);
    expect(sent('  api: { certSANs: [old.example.com] }')).toEqual([]);
    expect(sent('  api: { endpoint: { host: old.example.com, port: 8443 } }')).toEqual([]);
    expect(sent('', 'w-1')).toEqual([]);
  });

  test('a load balancer on one of several control planes leads to the others too, which do not have its address', () => {
    const planes = contextOf('', (cluster) => ({
      ...cluster,
      hosts: cluster.hosts.map((host) => ({ ...host, roles: cluster.hosts[0]!.roles })),
    }));
    const sent = (port: number): string[] => refusals(running(planes, (text) => `${text}\nendpoint 10.0.0.11:${port}`));
    expect(sent(8443)).toEqual([expect.stringMatching(/^ENDPOINT_IN_USE nodes reach the API at 10\.0\.0\.11, /)]);
    expect(sent(6443)).toEqual([]);
  });

  test('a line that the host makes up is not believed', () => {
    expect(refusals(running(contextOf(), () => 'runs kube-apiserver 1.2.3;id\nflag kube-apiserver cluster-cidr=$(id)'))).toEqual([]);
  });
});

describe('what left the file', () => {
  const nodes = nodesProbe(['cp-1', 'w-1', 'w-2', 'w-9'].map((name) => `version ${name} v${VERSION}`).join('\n'));
  const told = (more: Partial<Context> = {}): Context => ({
    ...contextOf(),
    states: {
      'cp-1': {
        ...emptyState,
        probes: { nodes, members: membersProbe('data\nmember, 1a, started, cp-9, https://10.0.0.99:2380, https://10.0.0.99:2379, false') },
      },
    },
    ...more,
  });

  test('is named', () => {
    expect(unmanagedWarnings(told())).toEqual([
      {
        message: 'cp-9 and w-9 are nodes or etcd members of the cluster, and not in the cluster file: nothing is done to them',
        hint: 'add them to the file again; to take one out of the cluster, slipway remove cp-9 after that, with --dead where it is gone or was removed that way before a restore: until then its kubelet keeps its access',
      },
    ]);
    expect(unmanagedWarnings(contextOf())).toEqual([]);
  });

  test('is not guessed while a host has no known name', () => {
    const of = told();
    const hosts = of.cluster.hosts.map((host) => (host.name === 'w-2' ? { ...host, name: '10.0.0.22', named: false } : host));
    const { 'w-2': _, ...facts } = of.facts;
    expect(unmanagedWarnings({ ...of, cluster: { ...of.cluster, hosts }, facts })).toEqual([]);
  });
});
