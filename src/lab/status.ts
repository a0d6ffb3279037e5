import { cgroups, groupOf, isFrozen, memoryOf } from './cgroups.ts';
import { isOn } from './host.ts';
import { refusedPackets, type Refused } from './firewall.ts';
import { linkIsUp } from './network.ts';
import { kindOf, readRecord, readRecords } from './record.ts';
import type { LabHostRecord, LabRecord } from './record.ts';
import { greets } from './ssh.ts';

export interface LabStatus {
  name: string;
  /** `incomplete`: an `up` is running or was killed. `lab up` starts over, and `lab down` removes the lab. */
  state: 'up' | 'incomplete';
  createdAt: string;
  directory: string;
  range: string;
  offline: boolean;
  /** Packets from its hosts that this machine rejected since the last `lab up`. */
  refused: Refused[];
  user: string;
  hosts: LabHostStatus[];
}

export interface LabHostStatus {
  name: string;
  address: string;
  release: string;
  kind: ReturnType<typeof kindOf>;
  roles: readonly string[];
  power: 'on' | 'off' | 'paused';
  network: 'connected' | 'cut off';
  ssh: 'answers' | 'silent';
  /** Anonymous memory of all its processes; undefined where the machine does not account for it. */
  memoryBytes: number | undefined;
}

/** The settings and current host states of all labs on this machine, or of the named one. Empty if there is no such lab. */
export async function labStatus(options: { name?: string } = {}): Promise<LabStatus[]> {
  const records = options.name === undefined ? await readRecords() : [await readRecord(options.name)].filter((r) => r !== undefined);
  return Promise.all(
    records.map(async (record) => {
      const { name, createdAt, directory, range, offline, user } = record;
      const hosts = await Promise.all(record.hosts.map((host) => hostStatus(record, host)));
      return {
        name,
        state: record.state === 'up' ? ('up' as const) : ('incomplete' as const),
        createdAt,
        directory,
        range,
        offline,
        // A killed `down` may have removed the rules, and their counters with them.
        refused: await refusedPackets(record).catch(() => []),
        user,
        hosts,
      };
    }),
  );
}

async function hostStatus(lab: LabRecord, host: LabHostRecord): Promise<LabHostStatus> {
  const groups = await cgroups();
  const group = groupOf(groups, lab.name, host.name);
  const [on, frozen, connected, answers, memoryBytes] = await Promise.all([
    isOn(lab, host),
    isFrozen(groups, group),
    linkIsUp(host),
    greets(host.address),
    memoryOf(groups, group),
  ]);
  const { name, address, release, roles } = host;
  return {
    ...{ name, address, release, roles, kind: kindOf(host) },
    power: on ? (frozen ? 'paused' : 'on') : 'off',
    network: connected === true ? 'connected' : 'cut off',
    ssh: answers ? 'answers' : 'silent',
    memoryBytes: on ? memoryBytes : undefined,
  };
}
