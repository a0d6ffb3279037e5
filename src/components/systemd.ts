import { sh, type Shell } from '../base/quote.ts';

/**
 * Shell text after which systemd knows these units as their files are. It reads new ones by itself, and a reload runs all its generators: it is told to
 * only for a file that has changed, or that was gone when it looked.
 */
export const loadUnits = (...names: string[]): Shell =>
  sh`[ "$(systemctl show -p LoadState,NeedDaemonReload ${names} | grep -cxe LoadState=loaded -e NeedDaemonReload=no)" = ${2 * names.length} ] || systemctl daemon-reload`;

/**
 * Shell text of a step after which a timer runs, and it and its service go by what their files say. The stamp is where systemd remembers when a timer was
 * due last, to make up for what was missed (systemd.timer(5), Persistent=).
 */
export const startTimer = (timer: string, service: string): Shell =>
  [sh`own ${`/var/lib/systemd/timers/stamp-${timer}`}`, loadUnits(timer, service), sh`systemctl restart ${timer}`].join('\n');
