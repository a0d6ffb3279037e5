import { overridingCni } from '../../components/cni.ts';
import { finding, isOurs, list, perHost, type PreflightCheck } from './preflight.ts';

/** How each kind of installation is taken away by its own means. */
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

/** What any of those may leave, and what we leave ourselves. */
const unclear: Readonly<Record<string, { what: string; hint: string }>> = {
  kubernetes: {
    what: 'files from an unknown Kubernetes installation exist',
    hint: 'If they are no longer needed, remove these paths. Keep files referenced by custom flags outside /etc/kubernetes.',
  },
  cni: {
    what: 'another CNI configuration exists',
    hint: 'Remove the file if nothing uses it: the container runtime takes the first configuration it finds.',
  },
};

export const leftovers: PreflightCheck = {
  id: 'leftovers',
  title: 'No conflicting installation exists',
  run: (context) =>
    perHost(context, ({ name }, facts) => {
      const paths = (of: string): string[] =>
        of === 'cni' ? overridingCni(facts) : facts.leftovers.filter((one) => one.of === of).map(({ path }) => path);
      const known = Object.entries(origins).flatMap(([of, hint]) =>
        paths(of).length === 0 ? [] : [finding('error', name, { what: `traces of ${of} are there: ${list(paths(of))}`, hint })],
      );
      const containerd = facts.containerdBeside ? paths('containerd') : [];
      const units = [...paths('unit'), ...(facts.containerdBeside ? [] : paths('containerd'))];
      // On a host of ours a unit file that does not look like ours is one that somebody damaged, which apply mends; a drop-in is the administrator's wish.
      const dropIns = isOurs(facts) ? units.filter((path) => !path.endsWith('.service')) : [];
      const packaged = isOurs(facts) && !facts.containerdBeside ? paths('containerd').filter((path) => !path.startsWith('/etc/')) : [];
      return [
        ...known,
        ...(known.length > 0 || isOurs(facts) ? [] : Object.entries(unclear))
          .filter(([of]) => paths(of).length > 0)
          .map(([of, { what, hint }]) => finding('error', name, { what: `${what}: ${list(paths(of))}`, hint })),
        dropIns.length === 0
          ? undefined
          : finding('warning', name, {
              what: `drop-ins override units managed by Slipway: ${list(dropIns)}`,
              hint: 'They are kept and remain in effect. Put flags in spec.components, where they are validated and applied to every host.',
            }),
        units.length === 0 || isOurs(facts)
          ? undefined
          : finding('error', name, {
              what: `existing units or drop-ins use the names of Slipway’s units: ${list(units)}`,
              hint: 'Stop them and remove them, with the package that installed them (dpkg -S or rpm -qf shows which).',
            }),
        packaged.length === 0
          ? undefined
          : finding('warning', name, {
              what: `a package installed another containerd (${list(packaged)}) with the same unit name: removing it stops Slipway’s containerd`,
              hint: 'Keep Slipway’s config.toml if a package upgrade asks, and run slipway repair after removing the package.',
            }),
        containerd.length === 0
          ? undefined
          : finding('warning', name, {
              what: `another containerd${facts.firewall.docker ? " (docker's)" : ''} is installed: ${list(containerd)}`,
              hint: 'It is left alone: Slipway’s containerd runs alongside it as slipway-containerd.service, with its own socket and directories.',
            }),
      ];
    }),
};
