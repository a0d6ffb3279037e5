import semver from 'semver';
import { sh } from '../../base/quote.ts';
import { ETCDCTL } from '../../components/etcd.ts';
import { finding, type UpgradeCheck } from './rehearsal.ts';

/**
 * API versions that a minor release can no longer read, even from storage, with the resources that k8s.io/api has dropped. All were alpha,
 * and exist only if the cluster file enabled them.
 */
const DROPPED = [
  { release: '1.35.0', api: 'storagemigration.k8s.io/v1alpha1', resources: ['storageversionmigrations'] },
  { release: '1.35.0', api: 'certificates.k8s.io/v1alpha1', resources: ['podcertificaterequests'] },
  { release: '1.36.0', api: 'scheduling.k8s.io/v1alpha1', resources: ['workloads'] },
  { release: '1.37.0', api: 'scheduling.k8s.io/v1alpha2', resources: ['workloads', 'podgroups'] },
];

/** An object that no API server can read blocks the deletion of its namespace, and makes list requests for its kind fail. */
export const storedVersions: UpgradeCheck = {
  id: 'stored-versions',
  title: 'The new version can read all stored objects',
  // A stored object starts with its kind and API version.
  probe: DROPPED.flatMap(({ api, resources }) =>
    resources.map((resource) => {
      const objects = sh`${`/registry/${resource}/`} --print-value-only | grep -qaF ${api} && echo ${`${api} ${resource}`}`;
      return `${ETCDCTL} --dial-timeout=2s --command-timeout=10s get --prefix ${objects}`;
    }),
  ).join('\n'),
  run: ({ to, told }) =>
    DROPPED.filter(({ release }) => semver.gte(to, release)).flatMap(({ api, resources }) =>
      resources.flatMap((resource) =>
        told.includes(`${api} ${resource}`)
          ? [
              finding(
                'error',
                `there are ${resource} stored as ${api}, which Kubernetes ${to} cannot read`,
                `delete them while the API still has them (kubectl delete ${resource}.${api.split('/').toReversed().join('.')} -A --all)`,
              ),
            ]
          : [],
      ),
    ),
};
