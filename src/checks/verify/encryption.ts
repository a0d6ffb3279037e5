import { quote } from '../../base/quote.ts';
import { ETCDCTL } from '../../components/etcd.ts';
import { flagReplacing } from '../../components/kube-apiserver.ts';
import { failing, notTried, verdict, type VerifyCheck } from './verify.ts';

/** How a value begins that the API server encrypted: provider, version, key (k8s.io/apiserver, storage/value/encrypt). etcdctl may have told of a retry before. */
const ENCRYPTED = /^k8s:enc:(\w+):v\d+:/m;

export const encryption: VerifyCheck = {
  id: 'encryption',
  title: 'Secrets are encrypted in etcd',
  trial: true,
  // Only the beginning leaves the host.
  work: ({ namespace }) =>
    `${ETCDCTL} --command-timeout=10s get ${quote(`/registry/secrets/${namespace}/verify`)} --print-value-only | head -c 40 | tr -cd '[:print:]'`,
  run({ cluster, trial }) {
    if (trial.observer === undefined) return notTried(trial.problem ?? 'the smoke test did not run');
    const said = (trial.work['encryption'] ?? '').trim();
    const provider = ENCRYPTED.exec(said)?.[1];
    if (provider !== undefined) return verdict([], { message: provider, data: { provider } });
    const hint =
      flagReplacing(cluster, 'encryption-key') !== undefined
        ? 'in your own --encryption-provider-config, the first provider for secrets must not be identity; then rewrite all Secrets'
        : 'kube-apiserver needs --encryption-provider-config: slipway apply restores it; then rewrite all Secrets';
    if (/^k8s/m.test(said)) return verdict([failing([], 'a new Secret is stored in etcd unencrypted', { hint })], { message: '' });
    return verdict(
      [
        failing(trial.observer, 'the test Secret cannot be read from etcd', {
          evidence: said || 'no value',
          hint: 'see the etcd check',
        }),
      ],
      { message: '' },
    );
  },
};
