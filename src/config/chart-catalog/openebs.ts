import type { CatalogEntry } from './entry.ts';

export const openebs: CatalogEntry = {
  summary: 'OpenEBS Local PV, which stores unreplicated volumes in /var/openebs/local of the workers',
  namespace: 'openebs',
  // Its helper pods create the directories on the hosts.
  privileged: true,
  version: '4.6.0',
  settings: ['defaultClass'],
  providesStorage: true,
  charts: [
    {
      release: 'openebs',
      repository: 'https://openebs.github.io/dynamic-localpv-provisioner',
      chart: 'localpv-provisioner',
      values: ({ defaultClass }) => ({ hostpathClass: { isDefaultClass: defaultClass }, analytics: { enabled: false } }),
      images: ['docker.io/openebs/linux-utils:4.6.0'],
    },
  ],
};
