import { componentsOf } from '../../components/index.ts';
import type { Facts } from '../../facts/facts.ts';
import { finding, isOurs, list, perHost, type PreflightCheck, type PreflightFinding } from './preflight.ts';

/** How to uninstall each kind of installation with its own tools. */
const origins: Readonly<Record<string, string>> = {
  kubeadm: 'Run kubeadm reset -f there, then remove /etc/kubernetes, /etc/cni/net.d and /var/lib/etcd.',
  k3s: 'Run k3s-uninstall.sh (a server) or k3s-agent-uninstall.sh (an agent) there.',
  rke2: 'Run rke2-uninstall.sh there.',
  rancher: "Run Rancher's node clean-up script there.",
  kubeasz: 'Run ezctl destroy for its cluster, then remove /opt/kube.',
  kubespray: 'Run the reset playbook of kubespray for this host.',
  kubekey: 'Run kk delete node or kk delete cluster.',
  sealos: 'Run sealos reset for its cluster.',
  k0s: 'Run k0s stop and k0s reset there.',
  microk8s: 'Run snap remove --purge microk8s there.',
  minikube: 'Run minikube delete there.',
  openshift: 'Reinstall this host.',
};

export const leftovers: PreflightCheck = {
  id: 'leftovers',
  title: 'No conflicting installation exists',
  run(context) {
    const managed = componentsOf(context).map(({ name }) => `/${name}.service`);
    return perHost(context, ({ name }, facts) => {
      const paths = (of: string): string[] => facts.leftovers.filter((one) => one.of === of).map(({ path }) => path);
      const known = Object.entries(origins).flatMap(([of, hint]) =>
        paths(of).length === 0 ? [] : [finding('error', name, { what: `traces of ${of} are there: ${list(paths(of))}`, hint })],
      );
      const units = paths('unit').filter((path) => managed.some((unit) => path.includes(unit)));
      return [
        ...known,
        isUnexplained(facts) && paths('kubernetes').length > 0
          ? finding('error', name, {
              what: `files from an unknown Kubernetes installation exist: ${list(paths('kubernetes'))}`,
              hint: 'If they are no longer needed, remove these paths. Keep files referenced by custom flags outside /etc/kubernetes.',
            })
          : undefined,
        ...unitConflicts(name, facts, units),
      ];
    });
  },
};

/** Whether neither Slipway nor a known installer accounts for the Kubernetes files on a host. */
export const isUnexplained = (facts: Facts): boolean => !isOurs(facts) && !facts.leftovers.some(({ of }) => Object.hasOwn(origins, of));

/** The findings for unit files and drop-ins that Slipway did not write, with the names of its units. */
export function unitConflicts(host: string, facts: Facts, paths: readonly string[]): PreflightFinding[] {
  if (paths.length === 0) return [];
  if (!isOurs(facts))
    return [
      finding('error', host, {
        what: `existing units or drop-ins use the names of Slipway’s units: ${list(paths)}`,
        hint: 'Stop them and remove them, with the package that installed them (dpkg -S or rpm -qf shows which).',
      }),
    ];
  // On an installed host, apply repairs an edited unit file. A drop-in is the administrator's choice.
  const dropIns = paths.filter((path) => !path.endsWith('.service'));
  if (dropIns.length === 0) return [];
  return [
    finding('warning', host, {
      what: `drop-ins override units managed by Slipway: ${list(dropIns)}`,
      hint: 'They are kept and remain in effect. Put flags in spec.components, where they are validated and applied to every host.',
    }),
  ];
}
