import { sh } from '../base/quote.ts';
import { list } from '../base/words.ts';
import { declarations, packagesIn } from '../components/declare.ts';
import { kernelModules, node } from '../components/node.ts';
import { isEtcdMember, isNode } from '../components/topology.ts';
import type { Host } from '../config/cluster.ts';
import type { Phase } from '../engine/phase.ts';
import { VAR } from '../engine/state.ts';
import { stepId, type Desired } from '../engine/step.ts';
import { RETIRED_HOST_FILES } from '../formats/migrations.ts';
import { formats } from '../formats/versions.ts';
import { MADE_WITH, madeWithText } from '../view/fixed.ts';
import { recordedProviders } from '../view/installed-providers.ts';
import { artifactNames, artifactVersion } from './deliver-artifacts.ts';
import { plannedHosts, stateOf, type Context } from './context/context.ts';
import { stopForeign } from './foreign/units.ts';
import { recordIdentity, recordRotations } from './context/identity.ts';
import { recordExpiredUnits } from './restart-expired.ts';
import { install, stepsOf } from './steps/install.ts';

export const prepareHost: Phase<Context> = {
  id: 'prepare-host',
  title: 'Prepare hosts',
  summary: 'Records what will be on the host, loads kernel modules and sets the kernel parameters that nodes need.',
  plan: (context) => [
    ...stopForeign(context),
    ...plannedHosts(context).flatMap((host) => recordExpiredUnits(context, host)),
    ...plannedHosts(context).flatMap((host) => [...record(context, host), ...modules(context, host), ...retiredFiles(context, host)]),
    ...stepsOf(install(context, node)),
    ...recordIdentity(context),
    ...recordRotations(context),
    ...recordFixedFields(context),
  ],
};

/** Writes an informational list of what is installed on the host. Reset relies instead on the records written before each change. */
function record(context: Context, host: Host): Desired[] {
  const declared = declarations(context, host).map(({ declaration }) => declaration);
  const state = {
    version: formats.hostRecords.version,
    cluster: context.cluster.name,
    host: host.name,
    ...recordedProviders(context.cluster),
    units: declared.flatMap(({ unit }) => (unit ? [unit.name] : [])),
    users: declared.flatMap(({ user }) => (user ? [user.name] : [])),
    packages: packagesIn(declarations(context, host)).map(({ name }) => name),
    artefacts: artifactNames(context, host).map((name) => `${name}/${artifactVersion(context, host, name)}`),
  };
  return [
    {
      id: stepId(host.name, 'prepare-host', 'state'),
      host: host.name,
      summary: `record what belongs to the cluster in ${VAR}/state.json`,
      action: {
        kind: 'file',
        path: `${VAR}/state.json`,
        mode: '0600',
        owner: 'root:root',
        content: { text: `${JSON.stringify(state, null, 2)}\n` },
      },
    },
  ];
}

function recordFixedFields(context: Context): Desired[] {
  const text = madeWithText(context);
  return plannedHosts(context)
    .filter(isEtcdMember)
    .map(({ name }) => ({
      id: stepId(name, 'prepare-host', 'made-with'),
      host: name,
      summary: `record the cluster’s immutable settings in ${MADE_WITH}`,
      action: { kind: 'file', path: MADE_WITH, mode: '0644', owner: 'root:root', content: { text } },
    }));
}

function retiredFiles(context: Context, host: Host): Desired[] {
  const found = RETIRED_HOST_FILES.filter((path) => stateOf(context, host).files[path] !== undefined);
  if (found.length === 0) return [];
  return [
    {
      id: stepId(host.name, 'prepare-host', 'former-files'),
      host: host.name,
      summary: `remove ${list(found)}, which an earlier release wrote`,
      action: { kind: 'script', script: sh`rm -f ${found}` },
    },
  ];
}

/** Loads the required kernel modules that are not built in or already loaded. */
function modules(context: Context, host: Host): Desired[] {
  const { unloaded = [], unfilteredBridges = [] } = context.facts[host.name]!.kernelFeatures;
  if (!isNode(host) || !kernelModules.some((name) => unloaded.includes(name))) return [];
  return [
    {
      id: stepId(host.name, 'prepare-host', 'modules'),
      host: host.name,
      summary: `load the kernel modules ${kernelModules.join(', ')}`,
      drift: true,
      action: {
        kind: 'script',
        script: [
          `for m in ${kernelModules.join(' ')}; do [ -d /sys/module/$m ] || note modules "$m"; done`,
          // Loading br_netfilter turns all of these on, and the module stays loaded as long as a bridge exists.
          ...(unfilteredBridges.length > 0 && unloaded.includes('br_netfilter')
            ? ['for t in ip ip6 arp; do note sysctls "net.bridge.bridge-nf-call-${t}tables=0"; done']
            : []),
          `modprobe -a ${kernelModules.join(' ')}`,
        ].join('\n'),
      },
    },
  ];
}
