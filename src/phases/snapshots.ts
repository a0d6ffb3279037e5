import { SNAPSHOT_SERVICE, SNAPSHOT_TIMER, snapshots as component, SNAPSHOTS_PROBE } from '../components/snapshots.ts';
import type { Phase } from '../engine/phase.ts';
import { waiting } from '../engine/step.ts';
import type { Context } from './context/context.ts';
import { afterEtcdReady, timerStep, afterApiUpgrade, type Timer } from './steps/etcd-timers.ts';
import { install } from './steps/install.ts';

const TIMER: Timer = { name: SNAPSHOT_TIMER, service: SNAPSHOT_SERVICE, probe: SNAPSHOTS_PROBE.name };

export const snapshots: Phase<Context> = {
  id: 'snapshots',
  title: 'Local etcd snapshots',
  summary: 'Starts the timer that saves local snapshots on every etcd member.',
  plan: (context) =>
    install(context, component).flatMap(({ host, inputs: files }) => {
      const inputs = files.map((step) => waiting(step, { after: afterApiUpgrade(context) }));
      const timer = timerStep(context, { host, component, inputs, timer: TIMER, summary: 'start the timer for local etcd snapshots' });
      // The timer fires at once on a host that has been up for an hour.
      return [...inputs, waiting(timer, { after: afterEtcdReady(context) })];
    }),
};
