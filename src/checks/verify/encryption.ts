import { quote } from '../../base/quote.ts';
import { ETCDCTL } from '../../components/etcd.ts';
import { flagReplacing } from '../../components/kube-apiserver.ts';
import { failing, verdict, verdictOf, type WorkloadCheck } from './verify.ts';

/**
 * The prefix of an encrypted value: provider, version, key (k8s.io/apiserver, storage/value/encrypt). etcdctl may log a retry before it.
 */
const ENCRYPTED = /^k8s:enc:(\w+):v\d+:/m;

export const encryption: WorkloadCheck = {
  id: 'encryption',
  title: 'Secrets are encrypted in etcd',
  needsPods: false,
  smokeTest: true,
  async work({ namespace, kube, shell }, { cluster }) {
    const key = quote(`/registry/secrets/${namespace}/verify`);
    // Only the prefix of the value leaves the host.
    const output = (await shell(`${ETCDCTL} --command-timeout=10s get ${key} --print-value-only | head -c 40 | tr -cd '[:print:]'`)).trim();
    const provider = ENCRYPTED.exec(output)?.[1];
    if (provider !== undefined) return verdict([], { message: provider, data: { provider } });
    const hint =
      flagReplacing(cluster, 'encryption-key') !== undefined
        ? 'in your own --encryption-provider-config, the first provider for secrets must not be identity; then rewrite all Secrets'
        : 'kube-apiserver needs --encryption-provider-config: slipway apply restores it; then rewrite all Secrets';
    if (/^k8s/m.test(output)) return verdictOf(failing([], 'a new Secret is stored in etcd unencrypted', { hint }));
    return verdictOf(
      failing(kube.host, 'the test Secret cannot be read from etcd', { evidence: output || 'no value', hint: 'see the etcd check' }),
    );
  },
};
