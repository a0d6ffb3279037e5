import { chosenProviders, type Setup } from '../../components/provider.ts';
import { finding, perHost, type PreflightCheck } from './preflight.ts';

/** Users have added these directories to their fapolicyd rules, so a binary installed elsewhere would not run on their hosts. */
export const programDirectories = (setup: Setup): string[] => [
  ...['/opt/slipway', '/etc/slipway', '/etc/etcd', '/var/lib/kubelet'],
  ...chosenProviders(setup).flatMap((provider) => provider.programDirectories ?? []),
];

export const fapolicyd: PreflightCheck = {
  id: 'fapolicyd',
  title: 'fapolicyd allows the cluster binaries to run',
  run: (context) =>
    perHost(context, ({ name }, facts) => [
      facts.fapolicyd
        ? finding('error', name, {
            what: 'fapolicyd is active and blocks programs that were not installed from a package',
            hint: `Allow it: printf 'allow perm=any all : dir=%s/\\n' ${programDirectories(context).join(' ')} >/etc/fapolicyd/rules.d/30-slipway.rules, then fagenrules --load.`,
          })
        : undefined,
    ]),
};
