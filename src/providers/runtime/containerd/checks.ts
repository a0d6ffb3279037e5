import { scriptOf } from '../../../base/scripts.ts';
import { several } from '../../../base/words.ts';
import { unitConflicts } from '../../../checks/preflight/leftovers.ts';
import { finding, isOurs, list, perHost, type PreflightExtension } from '../../../checks/preflight/preflight.ts';
import { warning, type VerifyExtension } from '../../../checks/verify/verify.ts';
import { isPodName } from '../../../view/pod-names.ts';
import { ALL_TASKS } from './containerd.ts';

export const preflight: PreflightExtension['preflight'] = {
  leftovers: (context) =>
    perHost(context, ({ name }, facts) => {
      const paths = facts.leftovers.filter(({ of }) => of === 'containerd').map(({ path }) => path);
      if (paths.length === 0) return [];
      if (facts.containerdBeside)
        return [
          finding('warning', name, {
            what: `another containerd${facts.firewall.docker ? " (docker's)" : ''} is installed: ${list(paths)}`,
            hint: 'It is left alone: Slipway’s containerd runs alongside it as slipway-containerd.service, with its own socket and directories.',
          }),
        ];
      const packaged = paths.filter((path) => !path.startsWith('/etc/'));
      return [
        ...unitConflicts(name, facts, paths),
        packaged.length > 0 && isOurs(facts)
          ? finding('warning', name, {
              what: `a package installed another containerd (${list(packaged)}) with the same unit name: removing it stops Slipway’s containerd`,
              hint: 'Keep Slipway’s config.toml if a package upgrade asks, and run slipway repair after removing the package.',
            })
          : undefined,
      ];
    }),
};

/** Finds containers that containerd no longer knows, because its files were deleted while they ran. */
export const runtimeCheck: VerifyExtension['runtimeCheck'] = {
  probe: scriptOf('checks/forgotten-pods', { TASKS: ALL_TASKS }),
  findings(host, output) {
    // A pod whose logs are gone too is named by its UID.
    const pods = [...output.matchAll(/^@forgotten (\S+)_([\da-f-]{32,36})$/gm)].map(([, directory, uid]) => {
      const pod = directory!.replace('_', '/');
      return isPodName(pod) ? pod : uid!;
    });
    if (pods.length === 0) return [];
    const what = `containerd has lost track of running containers, which may now be duplicated: ${several(pods, 'pods')}`;
    return [warning(host.name, what, { hint: 'kubectl delete pod stops both the old and the new containers' })];
  },
};
