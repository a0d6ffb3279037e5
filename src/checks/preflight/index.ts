import { SlipwayError, SlipwayErrors } from '../../base/errors.ts';
import { nearlyAll } from '../../base/words.ts';
import { chosenProviders } from '../../components/provider.ts';
import { checkCode, type Finding } from '../check.ts';
import { architecture } from './architecture.ts';
import { capacity } from './capacity.ts';
import { clock } from './clock.ts';
import { cloudInit } from './cloud-init.ts';
import { commands } from './commands.ts';
import { directories } from './directories.ts';
import { diskSpace } from './disk-space.ts';
import { dnsCache } from './dns-cache.ts';
import { fapolicyd } from './fapolicyd.ts';
import { firewall } from './firewall.ts';
import { hostname } from './hostname.ts';
import { identity } from './identity.ts';
import { initSystem } from './init-system.ts';
import { inotify } from './inotify.ts';
import { kernel } from './kernel.ts';
import { leftovers } from './leftovers.ts';
import { memory } from './memory.ts';
import { mtu } from './mtu.ts';
import { networks } from './networks.ts';
import { nodeNetwork } from './node-network.ts';
import { operatingSystem } from './operating-system.ts';
import { pathMtu } from './path-mtu.ts';
import { ports } from './ports.ts';
import { list, type PreflightCheck, type PreflightContext } from './preflight.ts';
import { reachability } from './reachability.ts';
import { resolver } from './resolver.ts';
import { runtime } from './runtime.ts';
import { selinux } from './selinux.ts';
import { slipwayVersion } from './slipway-version.ts';
import { sudo } from './sudo.ts';
import { swap } from './swap.ts';
import { sysctls } from './sysctls.ts';

/** All checks, in the order in which findings are shown. They use only gathered facts and the connectivity test results. */
export const preflightChecks: readonly PreflightCheck[] = [
  operatingSystem,
  architecture,
  initSystem,
  cloudInit,
  slipwayVersion,
  identity,
  hostname,
  clock,
  memory,
  diskSpace,
  directories,
  swap,
  sysctls,
  commands,
  kernel,
  inotify,
  leftovers,
  runtime,
  ports,
  nodeNetwork,
  networks,
  capacity,
  mtu,
  reachability,
  pathMtu,
  resolver,
  dnsCache,
  firewall,
  selinux,
  fapolicyd,
  sudo,
];

/** Runs the checks; the same finding on several hosts becomes one. Errors come first. */
export function preflight(context: PreflightContext, checks = preflightChecks): readonly Finding[] {
  const findings = new Map<string, Finding>();
  for (const check of checks) {
    const added = chosenProviders(context).flatMap(({ preflight: own }) => own?.[check.id]?.(context) ?? []);
    for (const found of [...check.run(context), ...added]) {
      const key = JSON.stringify([check.id, found.severity, found.what, found.hint]);
      findings.set(key, { check: check.id, ...found, hosts: [...(findings.get(key)?.hosts ?? []), ...found.hosts] });
    }
  }
  const all = [...findings.values()];
  return [...all.filter(({ severity }) => severity === 'error'), ...all.filter(({ severity }) => severity === 'warning')];
}

/** Combines the error findings into one refusal, or returns undefined if there are none. `all` names the cluster's hosts. */
export function preflightError(findings: readonly Finding[], all: readonly string[]): SlipwayErrors | undefined {
  const errors = findings.filter(({ severity }) => severity === 'error');
  if (errors.length === 0) return undefined;
  return new SlipwayErrors(
    `${errors.length === 1 ? 'one preflight error' : `${errors.length} preflight errors`}; nothing was changed`,
    { code: 'PREFLIGHT_FAILED', category: 'refused', hint: 'Fix the reported problems and run the same command again.' },
    errors.map(
      ({ check, hosts, what, hint }) =>
        new SlipwayError(hosts.length === 0 ? what : `${nearlyAll(hosts, all) ?? list(hosts)}: ${what}`, {
          code: checkCode('PREFLIGHT', check),
          category: 'refused',
          where: hosts.length === 1 ? { host: hosts[0]! } : {},
          hint,
        }),
    ),
  );
}
