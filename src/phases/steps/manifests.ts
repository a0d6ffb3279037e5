import type { Shell } from '../../base/quote.ts';
import { KUBECTL } from '../../components/topology.ts';

/** Shell text that repeats a command until it succeeds. After this many seconds, it fails with the command's last output. */
export function untilDone(command: Shell, seconds: number): string {
  return `s_end=$(( $(cut -d. -f1 /proc/uptime) + ${seconds} ))
until s_said=$(${command} 2>&1); do
  [ "$(cut -d. -f1 /proc/uptime)" -lt "$s_end" ] || { printf '%s\\n' "$s_said"; exit 1; }
  sleep 0.5
done`;
}

/** Restarts Slipway's own Deployments in a rolling update, so that their pods drop cached tokens, CAs and connections. */
export const RESTART_OWN: Shell = `s_restart() { ${KUBECTL} -n kube-system rollout restart deployment -l app.kubernetes.io/managed-by=slipway; }
${untilDone('s_restart', 60)}`;
