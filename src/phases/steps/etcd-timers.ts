import type { Component } from '../../components/component.ts';
import { etcd } from '../../components/etcd.ts';
import { kubeApiserver } from '../../components/kube-apiserver.ts';
import { podNetworkOf } from '../../components/provider.ts';
import { startTimer } from '../../components/systemd.ts';
import { controlPlanes, etcdMembers, UNITS } from '../../components/topology.ts';
import type { Host } from '../../config/cluster.ts';
import { stepId, type Desired, type StepId } from '../../engine/step.ts';
import { stateOf, type Context } from '../context/context.ts';
import { upgradeOf } from '../context/intent.ts';
import { fileStep, promotedStep, healthyStep, unitStep } from './step-ids.ts';

/** A timer that saves etcd's data. `probe` prints `timer active` while it runs. */
export interface Timer {
  name: string;
  service: string;
  probe: string;
}

interface Starting {
  host: Host;
  component: Component;
  /** The steps that write its units and scripts. */
  inputs: readonly Desired[];
  timer: Timer;
  summary: string;
}

/** Starts the timer, and restarts it when its unit file changes. */
export const timerStep = (context: Context, { host, component, inputs, timer, summary }: Starting): Desired => ({
  id: stepId(host.name, component.name, 'timer'),
  host: host.name,
  summary,
  action: { kind: 'script', script: startTimer(timer.name, timer.service), done: { probe: timer.probe, lines: ['timer active'] } },
  // A run may have been interrupted between writing the file and this step.
  ...(stateOf(context, host).units[timer.name]?.needsReload ? { found: 'systemd has not read the changed timer' } : {}),
  needs: inputs.map(({ id }) => id),
  triggeredBy: [fileStep(host, component, `${UNITS}/${timer.name}`)],
});

/**
 * Snapshots and backups are labeled with the Kubernetes version: during an upgrade their scripts change only once all API servers run the
 * new one.
 */
export const afterApiUpgrade = (context: Context): StepId[] =>
  upgradeOf(context)
    ? controlPlanes(context.cluster).flatMap((host) => [unitStep(host, kubeApiserver), healthyStep(host, kubeApiserver)])
    : [];

/** The steps after which a run no longer disturbs a snapshot: all members are started, promoted, and have their etcd users. */
export const afterEtcdReady = (context: Context): StepId[] => [
  ...etcdMembers(context.cluster).flatMap((member) => [
    unitStep(member, etcd),
    healthyStep(member, etcd),
    ...controlPlanes(context.cluster).map((by) => promotedStep(by, member)),
  ]),
  ...(podNetworkOf(context).etcdSetup?.(context) ?? []),
];
