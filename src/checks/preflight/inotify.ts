import { finding, perNode, type PreflightCheck } from './preflight.ts';

/** The limit is per machine and user: the kubelet, the runtime, systemd and every pod that watches files as root share it. */
export const inotify: PreflightCheck = {
  id: 'inotify',
  title: 'The inotify instance limit is high enough',
  run: (context) =>
    perNode(context, ({ name }, { container, kernelFeatures: { inotifyInstances } }) => {
      // A container shares its machine's limit with the other containers, and cannot raise it.
      const least = container === undefined ? 128 : 1024;
      if (inotifyInstances >= least) return [];
      return [
        finding('warning', name, {
          what: `fs.inotify.max_user_instances is ${inotifyInstances}: kubelets then fail with "too many open files"`,
          hint: `Run sysctl -w fs.inotify.max_user_instances=8192${container === undefined ? '' : ' on the container’s host'}, and write it to /etc/sysctl.d/ there.`,
        }),
      ];
    }),
};
