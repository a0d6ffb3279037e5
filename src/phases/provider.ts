// The interfaces through which generic phases and guards use providers. `C` is the context, which lists the providers and so cannot be
// imported here.
import type { SlipwayError } from '../base/errors.ts';
import type { Shell } from '../base/quote.ts';
import type { Component } from '../components/component.ts';
import type { DeclaredProvider } from '../components/provider.ts';
import type { Host } from '../config/cluster.ts';
import type { Facts } from '../facts/facts.ts';
import type { Desired, StepId } from '../engine/step.ts';

interface Steps<C> {
  /** Its steps in the phase of its kind: `network`, `runtime` or `api-endpoint`. */
  plan(context: C): Desired[];
}

export interface NetworkSteps<C> extends Steps<C> {
  kind: 'network';
  /** Restarts a node's kubelet, and whatever else must run for the node to register again. */
  registerScript: Shell;
  /** Whether a registered node must register again, because the network's data on its Node is missing or outdated. */
  needsRegistration?(context: C, host: Host): boolean;
  /** The effect of restarting this component, if that must happen on all nodes at once instead of in a rolling update. */
  outage?(context: C, host: Host, component: Component): string | undefined;
  /** Runs at the start of a node's health gate; what it prints is shown if the gate fails. */
  gateNote?(context: C): Shell | undefined;
  /** The context with the network settings that the nodes run, for a verb that must not apply pending changes. */
  withRunningSettings?(context: C): C;
  /** Changes in the cluster file that this run must not make. */
  refusedChanges?(context: C): SlipwayError[];
  /** The reasons why no server may be removed now. The context excludes the server to be removed. */
  refusedRemoval?(context: C): SlipwayError[];
  /** Whether this run starts to enforce NetworkPolicy on existing nodes. */
  startsEnforcingPolicy?(context: C): boolean;
  /** The steps by which it changes etcd's users, which a snapshot must wait for. */
  etcdSetup?(context: C): StepId[];
  /** Updates the planned hosts after etcd members were added or removed. */
  afterEtcdChange?(context: C): Desired[];
  /** Deletes, on a control plane, what it stores about a removed node outside the Kubernetes API. */
  removeNode?(context: C, host: Host): Shell | undefined;
  /** Deletes what it stores about a removed etcd member, after the given steps. */
  removeEtcdMember?(context: C, host: Host, after: readonly StepId[]): Desired[];
  /** The CNI configuration files that its running daemon has lost; the runtime must then be restarted too. */
  lostCniFiles?(context: C, host: Host): string[];
  /** Restores what a node's network has lost, during a repair. */
  reconnect?(context: C, host: Host): Desired[];
}

export interface RuntimeSteps<C> extends Steps<C> {
  kind: 'runtime';
  /** The step that makes a catalog image available on a node. */
  imageStep(context: C, host: Host, artifact: string): Desired;
  /** Removes images that an upgrade has replaced. Undefined: the kubelet's garbage collection does. */
  removeImages?(references: readonly string[]): Shell;
  /** Throws if the node must not be reset, and otherwise returns warnings to show before the reset. */
  checkReset?(context: C, host: Host): { message: string; hint: string }[];
  /** Runs in a reset while the units are still up. */
  beforeReset?(facts: Facts): Shell;
  /** Wraps the script that kills and unmounts what is left of pods, and defines its function `s_shims`. */
  endPods(context: C, host: Host, killAndUnmount: Shell): Shell;
}

export interface EndpointSteps<C> extends Steps<C> {
  kind: 'endpoint';
  /** Removes it from the hosts, when the cluster has another endpoint now. */
  uninstall?(context: C): Desired[];
  /** Updates the list of API servers on the planned hosts, and nothing else. `run` is the context of the whole run. */
  updateServers?(context: C, run: C): Desired[];
  /** The step that writes the list of API servers on a host. */
  serverListStep?(context: C, host: Host): Desired | undefined;
}

export type PlanningProvider<C> = DeclaredProvider & (NetworkSteps<C> | RuntimeSteps<C> | EndpointSteps<C>);
