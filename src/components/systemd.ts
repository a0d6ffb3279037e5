import { sh, type Shell } from '../base/quote.ts';

/**
 * Shell text that makes systemd load the current files of these units. systemd finds new units automatically, and a reload runs all its
 * generators, so it reloads only if a file has changed or was missing when systemd last looked for it.
 */
export const loadUnits = (...names: string[]): Shell =>
  sh`[ "$(systemctl show -p LoadState,NeedDaemonReload ${names} | grep -cxe LoadState=loaded -e NeedDaemonReload=no)" = ${2 * names.length} ] || systemctl daemon-reload`;

/**
 * Shell text for a step that starts a timer, with the current files of the timer and its service. In the stamp file systemd records when
 * the timer last fired, to catch up on missed runs (systemd.timer(5), Persistent=).
 */
export const startTimer = (timer: string, service: string): Shell =>
  [sh`own ${`/var/lib/systemd/timers/stamp-${timer}`}`, loadUnits(timer, service), sh`systemctl restart ${timer}`].join('\n');
