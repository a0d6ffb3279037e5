import semver from 'semver';
import { groupBy } from '../../base/group.ts';
import { several } from '../../base/words.ts';
import { KUBECTL, UNITS } from '../../components/topology.ts';
import { finding, type UpgradeCheck } from './rehearsal.ts';

/**
 * Prints the deprecated APIs requested since the API server started, from its metrics. Then prints a tab-separated line for each caller in
 * its audit log: `client`, the API, the release that removes it, the user and the user agent. In a log line, the content that the client
 * sent comes after all of these fields.
 */
const PROBE = `${KUBECTL} --request-timeout=10s get --raw /metrics | grep '^apiserver_requested_deprecated_apis{'
s_log=$(sed -n 's/.*--audit-log-path=\\([^ "]*\\).*/\\1/p' ${UNITS}/kube-apiserver.service)
LC_ALL=C timeout 30 grep -shF '"k8s.io/removed-release":' "\${s_log%.log}"*.log | awk '
function field(text, name) { return match(text, "\\"" name "\\":\\"[^\\"]*\\"") ? substr(text, RSTART + length(name) + 4, RLENGTH - length(name) - 5) : "" }
{
  asked = substr($0, index($0, "\\"objectRef\\":"))
  print "client\\t" field(asked, "apiGroup") "/" field(asked, "apiVersion") "/" field(asked, "resource") "\\t" field($0, "k8s.io/removed-release") "\\t" field($0, "username") "\\t" field($0, "userAgent")
}' | sort -u | head -n 200`;

export const removedApis: UpgradeCheck = {
  id: 'removed-apis',
  title: 'No client uses APIs that the new version removes',
  probe: PROBE,
  everywhere: true,
  run({ to, told }) {
    const used = told.flatMap((line): { api: string; release: string; client?: string }[] => {
      const [kind, api = '', release = '', user = '', program = ''] = line.split('\t');
      if (kind === 'client') return [{ api, release, client: `${user} (${program.split(' ')[0]!.slice(0, 60)})` }];
      const label = (name: string): string => new RegExp(`[{,]${name}="([^"]*)"`).exec(line)?.[1] ?? '';
      return [{ api: [label('group'), label('version'), label('resource')].join('/'), release: label('removed_release') }];
    });
    const gone = used.filter(({ release }) => semver.lte(semver.coerce(release) ?? '999.0.0', to));
    return [...groupBy(gone, ({ api }) => api)].map(([api, uses]) => {
      const clients = [...new Set(uses.flatMap(({ client }) => client ?? []))];
      const by = clients.length > 0 ? `: it was requested by ${several(clients, 'clients')}` : '';
      return finding(
        'warning',
        `${api} is in use, and Kubernetes ${uses[0]!.release} no longer serves it${by}`,
        'its clients fail after the upgrade: update them first',
      );
    });
  },
};
