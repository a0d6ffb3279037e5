import { sha256Of } from '../base/digest.ts';
import { quote, sh } from '../base/quote.ts';
import { scriptOf } from '../base/scripts.ts';
import { ETCDCTL } from '../components/etcd.ts';
import { etcdStore, flannelConfig } from '../components/flanneld.ts';
import { etcdMembers, leasesInEtcd } from '../components/topology.ts';
import type { Phase } from '../engine/phase.ts';
import type { Desired } from '../engine/step.ts';
import { retiredFlannelGrant } from '../formats/migrations.ts';
import { isBare, type Context } from './context/context.ts';
import { untilDone } from './steps/manifests.ts';
import { observerOf } from './nodes.ts';
import { flannelStoreStep } from './steps/step-ids.ts';

/** Of etcd as flannel's store, on a control plane where it is that: `user NAME` for each user, `authentication true`, `writes PREFIX...` of flannel's, `config SHA256`. */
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
 * Gives flannel a user of etcd that may read its settings and write subnets, and nothing else; and to those who hold everything, users that may. Until
 * etcd asks its clients who they are, every certificate of its authority opens all of it: so nobody gets flannel's before that.
 *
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
        id: flannelStoreStep(observer),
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
        // The user of a member that was removed comes back with that member, and not with its line.
        ...(etcdMembers(cluster).some((host) => isBare(context, host)) ? { drift: false } : {}),
      } satisfies Desired,
    ];
  },
};

const CALL = `s_e() { ${ETCDCTL} --command-timeout=10s "$@"; }`;

/** `all`: users of etcd that may do everything, by the names in their certificates. */
function storeScript(all: readonly string[], config: string): string {
  const { user, prefix } = etcdStore;
  const store = scriptOf('phases/flannel-store', { FLANNEL: user, PREFIX: prefix, CONFIG: config, REVOKED: retiredFlannelGrant(prefix) });
  return `${CALL}\n${store}${untilDone(sh`s_store ${all}`, 120)}`;
}

/** Shell text that takes a host's subnet out of the store. */
export function forgetLease(address: string): string {
  return `${CALL}
for s_k in $(s_e get --prefix --keys-only ${etcdStore.prefix}/subnets/); do
  case $(s_e get --print-value-only "$s_k") in *${quote(`"PublicIP":"${address}"`)}*) s_e del "$s_k" ;; esac
done`;
}

/** Shell text that deletes a user of etcd, if it is there. */
export function forgetUser(name: string): string {
  return `${CALL}
s_forget() {
  s_users=$(s_e user list) || return
  ! printf '%s\\n' "$s_users" | grep -qxF ${quote(name)} || s_e user delete ${quote(name)}
}
${untilDone('s_forget', 60)}`;
}
