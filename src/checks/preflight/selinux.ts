import { endpointOf } from '../../components/provider.ts';
import { finding, isOurs, perHost, type PreflightCheck } from './preflight.ts';

/** Slipway never disables SELinux, and a node does not work under the distributions' policies. */
export const selinux: PreflightCheck = {
  id: 'selinux',
  title: 'SELinux',
  run: (context) =>
    perHost(context, ({ name }, facts) =>
      facts.selinux === 'enforcing' || facts.boot?.selinux
        ? [
            finding(isOurs(facts) ? 'warning' : 'error', name, {
              what: `SELinux is enforcing${facts.selinux === 'enforcing' ? '' : ' from the next boot on'}, and its policy blocks ${endpointOf(context).program ?? 'the nodes'} from the API ports`,
              hint: 'Make it permissive (setenforce 0, and SELINUX=permissive in /etc/selinux/config). With a policy of your own: --skip-check selinux; ausearch -m avc -ts recent shows what it denies.',
            }),
          ]
        : [],
    ),
};
