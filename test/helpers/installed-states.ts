import { apply } from '../../playbooks/apply.ts';
import { sha256Of } from '../../src/base/digest.ts';
import { groupBy } from '../../src/base/group.ts';
import { declarations } from '../../src/components/declare.ts';
import type { Host } from '../../src/config/cluster.ts';
import { taintText } from '../../src/config/taints.ts';
import { makePlan, wantedDigest } from '../../src/engine/plan.ts';
import { emptyState, type HostState } from '../../src/engine/state.ts';
import { OPERATOR, type Step } from '../../src/engine/step.ts';
import type { Context } from '../../src/phases/context/context.ts';
import { ENDPOINT_PROBE } from '../../src/providers/endpoint/node-local/steps.ts';
import { setNodeSettings, type NodeSettingsChange } from '../../src/phases/tasks/node-settings.ts';
import { MEMBERS_PROBE } from '../../src/view/members.ts';
import { NODES_PROBE, type NodeSettings } from '../../src/view/nodes.ts';
import { nodesProbe, settingLines } from './node-lines.ts';

/** Every host as the plan leaves it, where everything was issued and fetched. The suite areas/install/install holds it against real hosts. */
export function installedStates(known: Context): Record<string, HostState> {
  const issued = Object.fromEntries(
    known.cluster.hosts.map((host) => [
      host.name,
      // A load balancer reads its list when it starts.
      { ...emptyState, files: certificateFiles(known, host), probes: { [ENDPOINT_PROBE.name]: 'read' } },
    ]),
  );
  const states = statesAfter(makePlan(apply, { ...known, states: issued }, issued).steps, issued);
  // Certificates were written once, too.
  const files = makePlan(apply, { ...known, states: {} }, {}).steps.filter(({ action }) => action.kind === 'file');
  for (const [host, steps] of groupBy(files, (step) => step.host)) {
    const written = Object.fromEntries(steps.map((step) => [step.id, wantedDigest(step)]));
    states[host] = { ...states[host]!, recorded: { ...states[host]!.recorded, ...written } };
  }
  return states;
}

/** Certificates lie on a host as they were issued. */
function certificateFiles(context: Context, host: Host): HostState['files'] {
  return Object.fromEntries(
    declarations(context, host).flatMap(({ declaration }) =>
      (declaration.certificates ?? []).flatMap(({ name, certificatePath, keyPath, owner }) => {
        const { certificateSha256, keySha256 } = context.inventory.certificates[`${host.name}/${name}`]!;
        return [
          [certificatePath, { sha256: certificateSha256, mode: '0644', owner }],
          [keyPath, { sha256: keySha256, mode: '0600', owner }],
        ];
      }),
    ),
  );
}

/** The hosts' states as they are when these steps have been carried out. */
export function statesAfter(steps: readonly Step[], from: Readonly<Record<string, HostState>>): Record<string, HostState> {
  const states: Record<string, HostState> = { ...from };
  for (const [host, own] of groupBy(steps, (step) => step.host)) {
    if (host === OPERATOR) continue;
    const before = states[host] ?? emptyState;
    // Copied once: a record of thousands of steps is too long to be copied for each of them.
    const state = Object.fromEntries(
      Object.entries(before).map(([key, value]) => [key, Array.isArray(value) ? [...(value as unknown[])] : { ...value }]),
    ) as unknown as Changing<HostState>;
    for (const { id, action, wanted, undoes = [] } of own) {
      carryOut(action, state);
      for (const undone of undoes) delete state.recorded[undone];
      state.recorded[id] = wantedDigest({ action, wanted });
    }
    states[host] = state;
  }
  return states;
}

type Changing<T> = { -readonly [K in keyof T]: T[K] extends readonly (infer E)[] ? E[] : { -readonly [L in keyof T[K]]: T[K][L] } };

function carryOut(action: Step['action'], state: Changing<HostState>): void {
  switch (action.kind) {
    case 'directory':
      state.directories[action.path] = { mode: action.mode, owner: action.owner };
      return;
    case 'file': {
      const digest = 'text' in action.content ? sha256Of(action.content.text) : (action.content.sha256 ?? '');
      state.files[action.path] = { sha256: digest, mode: action.mode, owner: action.owner };
      return;
    }
    case 'link':
      state.links[action.path] = action.target;
      return;
    case 'user':
      state.users.push(action.name);
      return;
    case 'sysctl':
      Object.assign(state.sysctls, action.settings);
      return;
    case 'package':
      state.commands.push(...action.provides);
      return;
    case 'artefact':
      state.artifacts[`${action.name}/${action.version}`] = action.digest ?? '';
      return;
    case 'unit':
      state.units[action.name] = { loaded: true, enabled: true, active: 'active', needsReload: false, restarts: 0, digest: action.digest };
      if (action.name === 'etcd.service') state.probes[MEMBERS_PROBE.name] ??= 'data';
      return;
    case 'script':
      if (action.done) state.probes[action.done.probe] = [state.probes[action.done.probe] ?? '', ...action.done.lines].join('\n');
      return;
    case 'local':
      if (action.task === setNodeSettings.name) {
        const lines = (action.each ?? []).flatMap((name) => settingLines(name, settingsOf(action.parameters as NodeSettingsChange)));
        state.probes[NODES_PROBE.name] = nodesProbe([state.probes[NODES_PROBE.name] ?? '', ...lines].join('\n'));
      }
      return;
    default:
  }
}

const settingsOf = ({ labels, taints }: NodeSettingsChange): NodeSettings => ({
  labels: Object.entries(labels).flatMap(([key, value]) => (value === null ? [] : [`${key}=${value}`])),
  taints: taints.set.map((taint) => taintText(taint as Parameters<typeof taintText>[0])),
});
