import type { Component } from './component.ts';
import { BIN, isControlPlane, TOOLS } from './topology.ts';

const COMMAND = '/usr/local/bin/helm';

/** It stays on the hosts when the last chart leaves the cluster file, because it must still uninstall that release. */
export const helm: Component = {
  name: 'helm',
  summary: 'The Helm CLI, which installs the charts of the cluster file and lets root inspect their releases.',
  runsOn: (host, cluster) => isControlPlane(host) && cluster.addons.charts.length > 0,
  optionalArtifacts: ['helm'],
  ownedPaths: [COMMAND],
  declare: () => ({
    artifacts: ['helm'],
    files: [
      {
        path: `${TOOLS}/helm`,
        from: { template: 'helm/helm.sh.hbs', data: { helm: `${BIN}/helm`, kubeconfig: '/etc/kubernetes/admin.conf' } },
        mode: '0755',
      },
    ],
    conveniences: { [COMMAND]: `${TOOLS}/helm` },
  }),
};
