import { finding, perHost, type PreflightCheck } from './preflight.ts';

/** Users have written these to their rules: a program of ours elsewhere would not run on their hosts. */
export const PROGRAM_DIRECTORIES = [
  '/opt/slipway',
  '/etc/slipway',
  '/etc/flannel',
  '/etc/etcd',
  '/var/lib/kubelet',
  '/var/lib/containerd',
  '/run/containerd',
];

export const fapolicyd: PreflightCheck = {
  id: 'fapolicyd',
  title: 'fapolicyd allows the cluster binaries to run',
  run: (context) =>
    perHost(context, ({ name }, facts) => [
      facts.fapolicyd
        ? finding('error', name, {
            what: 'fapolicyd is active and blocks programs that were not installed from a package',
            hint: `Allow it: printf 'allow perm=any all : dir=%s/\\n' ${PROGRAM_DIRECTORIES.join(' ')} >/etc/fapolicyd/rules.d/30-slipway.rules, then fagenrules --load.`,
          })
        : undefined,
    ]),
};
