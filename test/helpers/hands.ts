import { expect } from '@jest/globals';
import { afterSteps, killedAt } from './apply.ts';
import type { TestLab } from './lab.ts';

/** A unit of /usr/lib is masked by systemctl; one of /etc by a link in its place. */
const MASK =
  '[ "$p" != /etc/kubernetes ] || { rm -rf /etc/systemd/system/kube-proxy.service; ln -s /dev/null /etc/systemd/system/kube-proxy.service; [ ! -d /etc/etcd ] || ln -s /dev/null /etc/systemd/system/etcd.service; systemctl daemon-reload; }';

export interface Hands {
  file: string;
  /** So many steps after its beginning a first `repair` is killed. */
  killedAfter?: number;
  link?: string;
  directory?: string;
}

export const DELETED: Hands = { file: 'rm $p', link: 'rm $p', directory: 'chmod 0777 $p' };

/** What else hands do, each to a part of what an installation has put there; the soak tests do each to everything. */
export const MIXTURE: Hands = {
  file: 'case $((n % 5)) in 0) : >$p ;; 1) echo "# mine" >>$p ;; 2) chmod 0666 $p; chown daemon: $p ;; 3) mv $p /root/aside/$n; ln -s /root/aside/$n $p ;; 4) rm $p; mkdir $p ;; esac',
  link: 'case $((n % 3)) in 0) rm $p && : >$p ;; 1) ln -sfn /nowhere $p ;; 2) rm $p; mkdir $p ;; esac',
  directory: `chown daemon: $p; ${MASK}`,
  killedAfter: 20,
};

/** Done to everything at once that an installation has put there; what a daemon keeps in a directory is not ours to destroy. */
export const ROUNDS: readonly [name: string, hands: Hands][] = [
  ['deleted', DELETED],
  [
    'other bytes',
    {
      file: 'if [ $((n % 2)) = 0 ]; then : >$p; else echo "# mine" >>$p; fi',
      link: 'rm $p && : >$p',
      directory: 'chown daemon: $p',
      killedAfter: 20,
    },
  ],
  ['another mode and owner', { file: 'chmod 0666 $p; chown daemon: $p', link: 'ln -sfn /nowhere $p' }],
  ['a link in its place', { file: 'mv $p /root/aside/$n; ln -s /root/aside/$n $p' }],
  ['a directory in its place, and masked units', { file: 'rm $p; mkdir $p', link: 'rm $p; mkdir $p', directory: MASK }],
];

/** Shell text that does it, and prints how many hands that took. */
function handsOn({ file, link = ':', directory = ':' }: Hands): string {
  return `ours() { sed -nE "s#^[0-9a-f]+ [^/]+/[^/]+/$1(/.*)#\\1#p" /root/wanted | sort -u; }
cp /var/lib/slipway/wanted /root/wanted; rm -rf /root/aside; mkdir /root/aside; n=0
for p in $(ours file); do [ -f $p ] || continue; n=$((n + 1)); ${file}; done
for p in $(ours link); do [ -L $p ] || p=/opt/slipway/bin$p; [ -L $p ] || continue; n=$((n + 1)); ${link}; done
for p in $(ours directory); do [ -d $p ] || continue; n=$((n + 1)); ${directory}; done
echo "$n hands"`;
}

/** Both hosts are touched, and one repair later everything is as it was left. */
export async function repaired(lab: TestLab, hands: Hands): Promise<void> {
  for (const host of ['cp-1', 'w-1']) expect(await lab.on(host, handsOn(hands))).toMatch(/^[1-9]\d+ hands$/);
  expect((await lab.slipway('status', '--drift')).exitCode).toBe(2);
  if (hands.killedAfter !== undefined) expect(await killedAt(lab, ['repair', '--yes'], afterSteps(hands.killedAfter))).toBe('SIGKILL');
  await lab.ok('repair', '--yes');
  expect((await lab.ok('status', '--drift')).stdout).toMatch(/No drift: the hosts are unchanged\.$/);
  expect((await lab.ok('apply', '--yes')).stderr).toContain('Nothing to change');
}
