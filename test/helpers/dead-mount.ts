import { sh, type Shell } from '../../src/base/quote.ts';

const HOLDER = '/var/tmp/dead-mount.pid';

/** Mounts what is as an NFS volume whose server is gone: who asks it anything waits for ever. It is FUSE, with a daemon that never reads. */
export const mountDead = (directory: string): Shell => sh`mkdir -p ${directory} && exec 5<>/dev/fuse
mount -i -t fuse -o fd=5,rootmode=40000,user_id=0,group_id=0 dead ${directory}
setsid sleep infinity </dev/null >/dev/null 2>&1 & echo $! >${HOLDER}`;

/** Ends that daemon: from then on its mount answers with errors. */
export const END_DEAD: Shell = `kill $(cat ${HOLDER}) && rm ${HOLDER}`;
