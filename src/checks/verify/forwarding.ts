import { sh, type Shell } from '../../base/quote.ts';
import { count } from '../../base/words.ts';
import { isNode } from '../../components/topology.ts';
import { sysctlPath } from '../../engine/actions/sysctl.ts';
import { asked } from './health.ts';
import { failing, list, verdict, type VerifyFinding, type VerifyCheck } from './verify.ts';

const CHAIN = 'SLIPWAY-FORWARD';
/** Seconds to wait: a firewall reload flushes other programs' rules, and the script that restores Slipway's runs every ten seconds. */
const RESTORE_SECONDS = 12;

/** Kernel parameters that must be 1 for pod traffic, and what breaks without each. Hardening guides and libvirt set them to 0. */
const NEEDED = {
  'net.ipv4.ip_forward': 'its pods reach nothing beyond the node',
  'net.bridge.bridge-nf-call-iptables': 'its pods do not reach each other through Services',
};

/** Prints a line `KEY=VALUE` for each, without a value where the kernel lacks it. */
const SYSCTLS: Shell = Object.keys(NEEDED)
  .map((key) => sh`echo ${key}="$(cat ${sysctlPath(key)} 2>/dev/null)"`)
  .join('\n');
const SYSCTL_LINE = /^(net\.[\w.-]+)=(\d*)$/gm;

/** `sysctls` holds the node's current values. Parameters that its kernel lacks are not reported. */
export const sysctlFindings = (host: string, sysctls: Readonly<Record<string, string | undefined>>): VerifyFinding[] =>
  Object.entries(NEEDED)
    .filter(([key]) => sysctls[key] === '0')
    .map(([key, loss]) => failing(host, `${key} is 0, so ${loss}`, { hint: 'slipway repair sets it again; find out who changed it' }));

export const forwarding: VerifyCheck = {
  id: 'forwarding',
  title: 'Pod traffic passes the FORWARD chain of every node',
  covers: isNode,
  probe(host, { cluster, patience }) {
    if (!isNode(host)) return undefined;
    const there = cluster.network.forwarding === 'scoped' ? `-j ${CHAIN}` : '-P FORWARD ACCEPT';
    return `s_end=$(($(date +%s) + ${Math.max(patience, RESTORE_SECONDS)}))
until s_rules=$(iptables -w -S FORWARD 2>&1); printf '%s\\n' "$s_rules" | grep -qF -e '${there}' || [ "$(date +%s)" -ge "$s_end" ]; do sleep 0.5; done
printf '%s\\n' "$s_rules"; iptables -w -S ${CHAIN}
${SYSCTLS}`;
  },
  run(context) {
    const { podCidr, forwarding: mode } = context.cluster.network;
    const hosts = asked(context);
    const findings = hosts.flatMap((host) => {
      const said = context.seen(host)!;
      const sysctls = Object.fromEntries([...said.matchAll(SYSCTL_LINE)].map(([, key, value]) => [key!, value]));
      return [...sysctlFindings(host.name, sysctls), ...judgeForwarding(host.name, said.replaceAll(SYSCTL_LINE, ''), { podCidr, mode })];
    });
    return verdict(findings, { message: `${mode === 'scoped' ? `chain ${CHAIN}` : 'policy ACCEPT'} on ${count(hosts.length, 'node')}` });
  },
};

/** `rules` is the output of `iptables -S` for FORWARD and for Slipway's chain. */
function judgeForwarding(host: string, rules: string, { podCidr, mode }: { podCidr: string; mode: 'scoped' | 'accept' }): VerifyFinding[] {
  const lines = rules.split('\n');
  const policy = /^-P FORWARD (\w+)$/m.exec(rules)?.[1];
  const hint = 'systemctl restart slipway-forwarding restores the rules; find out who removed them';
  const drops = policy === 'ACCEPT' ? '' : `, and the policy of FORWARD is ${policy ?? 'unknown'}: pod traffic is dropped`;
  if (policy === undefined)
    return [
      failing(host, 'iptables cannot list the FORWARD rules', {
        evidence: `${host}: ${rules.trim()}`,
        hint: 'is iptables installed, and can it be run? slipway repair installs it if it is missing',
      }),
    ];
  if (mode === 'accept') return policy === 'ACCEPT' ? [] : [failing(host, `the policy of FORWARD is ${policy}, not ACCEPT`, { hint })];

  const forward = lines.filter((line) => line.startsWith('-A FORWARD '));
  const jump = forward.findIndex((line) => line.includes(` -j ${CHAIN}`));
  const own = lines.filter((line) => line.startsWith(`-A ${CHAIN} `));
  const missing = [
    ...(own.some((line) => line.includes(`-s ${podCidr} `) && line.endsWith('-j ACCEPT')) ? [] : ['from pods']),
    ...(own.some((line) => line.includes(`-d ${podCidr} `) && line.endsWith('-j ACCEPT')) ? [] : ['to pods']),
  ];
  if (jump === -1) return [failing(host, `FORWARD does not lead to the chain ${CHAIN}${drops}`, { hint })];
  if (missing.length > 0) return [failing(host, `the chain ${CHAIN} does not accept traffic ${list(missing)}${drops}`, { hint })];
  const before = forward.slice(0, jump).filter((line) => / -j (?:DROP|REJECT)\b/.test(line));
  if (before.length > 0)
    return [
      failing(host, `FORWARD drops packets before the chain ${CHAIN} is reached`, {
        hint: 'systemctl restart slipway-forwarding moves it to its place',
        evidence: before.map((line) => `${host}: ${line}`).join('\n'),
      }),
    ];
  return [];
}
