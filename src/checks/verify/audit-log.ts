import { quote } from '../../base/quote.ts';
import { count } from '../../base/words.ts';
import { controlPlanes, isControlPlane, KUBECTL } from '../../components/topology.ts';
import { asked } from './health.ts';
import { failing, flagOf, notTried, verdict, warning, type VerifyCheck } from './verify.ts';

const FLAG = { component: 'kube-apiserver', flag: 'audit-log-path' };

/** Sends each API server a unique request, and searches for it in that server's audit log. */
export const auditLog: VerifyCheck = {
  id: 'audit-log',
  title: 'Every API server writes its audit log',
  covers: isControlPlane,
  applies: (context) => {
    const all = controlPlanes(context.cluster);
    return all.length === 0 || all.some((host) => logOf(flagOf(context, host, FLAG)) !== undefined);
  },
  probe(host, context) {
    const path = isControlPlane(host) ? logOf(flagOf(context, host, FLAG)) : undefined;
    if (path === undefined) return undefined;
    const mark = `slipway-verify-${context.now}`;
    return `if ${KUBECTL} get --raw '/api/v1/namespaces/default?${mark}' --request-timeout=5s 2>&1 >/dev/null
then for s_n in 1 2 3 4 5 6; do tail -c 1000000 ${quote(path)} 2>/dev/null | grep -q ${mark} && { echo written; exit; }; sleep 0.5; done; ls -l ${quote(path)}; df ${quote(path)} | tail -1
else echo silent; fi`;
  },
  run(context) {
    // A server that does not answer has a check of its own.
    const hosts = asked(context).filter((host) => !/silent$/m.test(context.seen(host)!));
    if (hosts.length === 0) return notTried('no API server answers');
    // A custom audit policy may omit read requests.
    const ownPolicy = context.cluster.components[FLAG.component]?.args['audit-policy-file'] !== undefined;
    const findings = hosts.flatMap((host) => {
      const said = context.seen(host)!;
      if (/^written$/m.test(said)) return [];
      const path = logOf(flagOf(context, host, FLAG))!;
      if (said.includes('No such file'))
        return failing(host.name, `the audit log ${path} is gone`, {
          hint: 'the API server keeps writing to the deleted file until systemctl restart kube-apiserver; one control plane at a time',
        });
      return [
        (ownPolicy ? warning : failing)(host.name, `a request is not found in the audit log ${path}`, {
          evidence: said,
          hint: 'check --audit-log-path and --audit-policy-file of kube-apiserver, and whether the disk is full',
        }),
      ];
    });
    return verdict(findings, { message: `on ${count(hosts.length, 'control plane')}` });
  },
};

/** `-` is standard output, which the journal keeps. */
function logOf(path: string | undefined): string | undefined {
  return path === undefined || path === '' || path === '-' ? undefined : path;
}
