import { sh } from '../base/quote.ts';
import { backup as component, BACKUP_PROBE, BACKUP_SERVICE, BACKUP_TIMER, DIRECTORY, RESULTS, TIMER_FILE } from '../components/backup.ts';
import type { Host } from '../config/cluster.ts';
import type { Phase } from '../engine/phase.ts';
import { stepId, waiting, type Desired } from '../engine/step.ts';
import { backupsFrom } from '../view/backups.ts';
import { plannedHosts, stateOf, type Context } from './context/context.ts';
import { isRestore } from './context/intent.ts';
import { recordedOf } from './steps/drift.ts';
import { installOn } from './steps/install.ts';
import { afterEtcdReady, timerStep, afterApiUpgrade, type Timer } from './steps/etcd-timers.ts';
import { fileStep } from './steps/step-ids.ts';

export const backup: Phase<Context> = {
  id: 'backup',
  title: 'Scheduled backups',
  summary: 'Starts or removes the timer for scheduled backups on etcd hosts.',
  plan: (context) =>
    plannedHosts(context).flatMap((host): Desired[] => {
      const [installation] = installOn(context, host, component);
      if (installation === undefined) return stateOf(context, host).files[TIMER_FILE] === undefined ? [] : [withdrawal(context, host)];
      const after = afterApiUpgrade(context);
      const inputs = installation.inputs.filter((step) => !isLost(context, step)).map((step) => waiting(step, { after }));
      const timer = timerStep(context, { host, component, inputs, timer: TIMER, summary: 'start the backup timer' });
      return [...inputs, ...leftovers(context, host, installation.inputs), timer, ...catchUp(context, host, [...inputs, timer])];
    }),
};

const TIMER: Timer = { name: BACKUP_TIMER, service: BACKUP_SERVICE, probe: BACKUP_PROBE.name };

/**
 * Runs a failed or overdue backup after a configuration change, which may have fixed it. The result is recorded like that of a scheduled
 * run, and does not fail the step.
 */
function catchUp(context: Context, host: Host, changes: readonly Desired[]): Desired[] {
  const { failures, overdue } = backupsFrom(context);
  if (isRestore(context) || failures.length + overdue.length === 0) return [];
  const ids = changes.map(({ id }) => id);
  return [
    {
      id: stepId(host.name, component.name, 'catch-up'),
      host: host.name,
      summary: 'run a backup now, because the last one failed or is overdue',
      action: { kind: 'script', script: sh`systemctl start ${BACKUP_SERVICE} || :`, timeoutSeconds: 3600 },
      needs: ids,
      after: afterEtcdReady(context),
      onlyIfAny: ids,
    },
  ];
}

/** A restore tolerates files that are missing on the operator's machine: hosts keep their existing copies. */
const isLost = ({ ownFiles }: Context, { action }: Desired): boolean =>
  action.kind === 'file' && 'ref' in action.content && ownFiles?.has(action.content.ref) === false;

/** Deletes the access keys of buckets that the cluster file no longer lists. */
function leftovers(context: Context, host: Host, inputs: readonly Desired[]): Desired[] {
  const wanted = new Set(inputs.flatMap(({ action }) => (action.kind === 'file' ? [action.path] : [])));
  const found = Object.keys(stateOf(context, host).files).filter((path) => path.startsWith(`${DIRECTORY}/`) && !wanted.has(path));
  if (found.length === 0) return [];
  return [
    {
      id: stepId(host.name, component.name, 'leftovers'),
      host: host.name,
      summary: 'delete the files for backup destinations that are no longer used',
      action: { kind: 'script', script: sh`rm -f ${found}` },
      undoes: found.map((path) => fileStep(host, component, path)),
    },
  ];
}

/** Removes the backup schedule. Existing backups are kept, and so is the program that encrypted them. */
const withdrawal = (context: Context, host: Host): Desired => ({
  id: stepId(host.name, component.name, 'withdraw'),
  host: host.name,
  summary: 'remove the backup schedule; existing backups are kept',
  action: {
    kind: 'script',
    script: sh`systemctl stop ${BACKUP_TIMER}\nrm -rf ${component.ownedPaths} ${RESULTS}\nsystemctl daemon-reload\nsystemctl reset-failed ${BACKUP_SERVICE} 2>/dev/null || :`,
  },
  undoes: recordedOf(context, host, component).filter((id) => !id.endsWith('/link/age')),
});
