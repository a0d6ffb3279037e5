// Replies to lab hosts arrive on this machine's own interfaces, which must forward them. net.ipv4.ip_forward would make the machine a
// router for its neighbors, so forwarding is enabled per interface instead, behind a rule that drops everything but replies.
import { readFile, writeFile } from 'node:fs/promises';
import { unlessMissing } from '../base/files.ts';
import { run } from './command.ts';
import { commit, deletionsOf, ownedBy } from './firewall.ts';

/** The comment of those rules, which are also the record of the interfaces to restore. No lab can have this name. */
const OWNER = 'slipway-lab (uplink)';

const forwardingOf = (device: string): string => `/proc/sys/net/ipv4/conf/${device}/forwarding`;

const isOff = async (device: string): Promise<boolean> => (await readFile(forwardingOf(device), 'utf8')).trim() === '0';

/**
 * Lets every interface that has a route forward replies. One that forwards already is left as its owner set it up. The caller holds the
 * lock of all labs.
 */
export async function openUplinks(): Promise<void> {
  const routes = await run('ip', ['-4', 'route', 'show', 'table', 'all', 'type', 'unicast']);
  for (const device of new Set([...routes.matchAll(/ dev (\S+)/g)].map(([, name]) => name!))) {
    if (/^(?:lo|slab\d+)$/.test(device) || !(await isOff(device))) continue;
    // Bridged frames and published ports (DNAT) belong to other software on this machine.
    const match = '-m conntrack ! --ctstate RELATED,ESTABLISHED,DNAT -m physdev ! --physdev-is-bridged';
    await commit({ filter: [ownedBy(OWNER, `-I FORWARD -i ${device} ${match} -j DROP`)] });
    await writeFile(forwardingOf(device), '1');
  }
}

/**
 * Undoes `openUplinks` after the last lab. If other software, such as Docker, has enabled forwarding for the whole machine since, it stays
 * enabled.
 */
export async function closeUplinks(): Promise<void> {
  const deletions = await deletionsOf(OWNER, 'filter');
  if (await isOff('all')) for (const rule of deletions) await unlessMissing(writeFile(forwardingOf(/ -i (\S+)/.exec(rule)![1]!), '0'));
  await commit({ filter: deletions });
}
