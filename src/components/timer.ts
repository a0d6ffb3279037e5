import { sh, type Shell } from '../base/quote.ts';

/**
 * Shell text of a step after which a timer runs, and it and its service go by what their files say. systemd reads new units by itself: it is not told to
 * read all again for them. The stamp is where it remembers when a timer was due last, to make up for what was missed (systemd.timer(5), Persistent=).
 */
export const startTimer = (timer: string, service: string): Shell => sh`own ${`/var/lib/systemd/timers/stamp-${timer}`}
[ "$(systemctl show -p LoadState,NeedDaemonReload ${timer} ${service} | grep -cxe LoadState=loaded -e NeedDaemonReload=no)" = 4 ] || systemctl daemon-reload
systemctl restart ${timer}`;
