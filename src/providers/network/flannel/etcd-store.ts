import { sha256Of } from '../../../base/digest.ts';
import { quote, sh, type Shell } from '../../../base/quote.ts';
import { scriptOf } from '../../../base/scripts.ts';
import { ETCDCTL } from '../../../components/etcd.ts';
import type { Host } from '../../../config/cluster.ts';
import { removalStep } from '../../../phases/steps/step-ids.ts';
import { etcdStore, flannelConfig, leasesInEtcd } from './flanneld.ts';
import { etcdMembers, nodeAddress } from '../../../components/topology.ts';
import type { Phase } from '../../../engine/phase.ts';
import { stepId, type Desired, type StepId } from '../../../engine/step.ts';
import { retiredFlannelGrant } from '../../../formats/migrations.ts';
import { isBare, type Context } from '../../../phases/context/context.ts';
import { untilDone } from '../../../phases/steps/manifests.ts';
import { observerOf } from '../../../phases/observer.ts';

/** The step that creates flannel's etcd user. */
export const storeStep = (observer: Host): StepId => stepId(observer.name, 'flannel-store', 'users');

/**
 * On a control plane, if flannel stores its leases in etcd, prints `user NAME` for each etcd user, `authentication true`, `writes
 * PREFIX...` for flannel's role, and `config SHA256`.
 */
export const FLANNEL_STORE_PROBE = {
  name: 'flannel-store',
  script: `[ -s ${etcdStore.key} ] && [ -s /etc/kubernetes/pki/apiserver-etcd-client.key ] || exit 0
s_e() { timeout 8 ${ETCDCTL} --dial-timeout=2s --command-timeout=5s "$@"; }
s_users=$(s_e user list) || exit 0
printf '%s\\n' "$s_users" | sed 's/^/user /'
s_e auth status | sed -n 's/^Authentication Status: /authentication /p'
s_e role get ${etcdStore.user} | sed '1,/^KV Write:/d; s/.*(prefix //; s/)$//' | xargs echo writes
s_e get ${etcdStore.prefix}/config --print-value-only | head -c -1 | sha256sum | sed 's/^/config /; s/ *-$//'`,
};

/**
 * Creates an etcd user for flannel that may only read its settings and write subnets; API servers and members get users with full access.
 * Until etcd authentication is enabled, any certificate from its CA has full access, so no node gets flannel's certificate before that.
 * @see https://etcd.io/docs/v3.6/op-guide/authentication/rbac/
 */
export const flannelStore: Phase<Context> = {
  id: 'flannel-store',
  title: 'flannel data in etcd',
  summary: 'With network.flannel.store etcd: gives flannel a user and a prefix of its own in etcd.',
  plan(context) {
    const { cluster } = context;
    const observer = observerOf(context);
    if (!leasesInEtcd(cluster) || !observer) return [];
    const all = ['root', 'kube-apiserver', ...etcdMembers(cluster).map(({ name }) => name)];
    const config = context.render('flanneld/net-conf.json.hbs', flannelConfig(cluster)).trim();
    return [
      {
        id: storeStep(observer),
        host: observer.name,
        summary: 'give flannel a user of its own in etcd',
        action: {
          kind: 'script',
          script: storeScript(all, config),
          done: {
            probe: FLANNEL_STORE_PROBE.name,
            lines: [
              ...[...all, etcdStore.user].map((name) => `user ${name}`),
              ...['authentication true', `writes ${etcdStore.prefix}/subnets`, `config ${sha256Of(config)}`],
            ],
            stamp: 'config',
          },
        },
        // A removed member's user is re-created when that member is installed again, not merely because the cluster file lists it.
        ...(etcdMembers(cluster).some((host) => isBare(context, host)) ? { drift: false } : {}),
      } satisfies Desired,
    ];
  },
};

const CALL = `s_e() { ${ETCDCTL} --command-timeout=10s "$@"; }`;

/** `all`: the etcd users with full access, by the common names of their certificates. */
function storeScript(all: readonly string[], config: string): string {
  const { user, prefix } = etcdStore;
  const store = scriptOf('phases/flannel-store', { FLANNEL: user, PREFIX: prefix, CONFIG: config, REVOKED: retiredFlannelGrant(prefix) });
  return `${CALL}\n${store}${untilDone(sh`s_store ${all}`, 120)}`;
}

export const removeLease = ({ cluster }: Context, host: Host): Shell | undefined =>
  leasesInEtcd(cluster) ? forgetLease(nodeAddress(host)) : undefined;

/** The host's certificate outlives its membership, which a restore may already have ended. */
export function removeEtcdUser(context: Context, host: Host, after: readonly StepId[]): Desired[] {
  if (!leasesInEtcd(context.cluster)) return [];
  const observer = observerOf(context)!;
  return [
    {
      id: removalStep(observer, 'etcd-user', host),
      host: observer.name,
      concerns: host.name,
      summary: `delete the user ${host.name} of etcd`,
      action: { kind: 'script', script: forgetUser(host.name) },
      after,
    },
  ];
}

/** Shell text that deletes a host's subnet lease from etcd. */
function forgetLease(address: string): string {
  return `${CALL}
for s_k in $(s_e get --prefix --keys-only ${etcdStore.prefix}/subnets/); do
  case $(s_e get --print-value-only "$s_k") in *${quote(`"PublicIP":"${address}"`)}*) s_e del "$s_k" ;; esac
done`;
}

/** Shell text that deletes an etcd user if it exists. */
function forgetUser(name: string): string {
  return `${CALL}
s_forget() {
  s_users=$(s_e user list) || return
  ! printf '%s\\n' "$s_users" | grep -qxF ${quote(name)} || s_e user delete ${quote(name)}
}
${untilDone('s_forget', 60)}`;
}
