// Lab hosts share this machine's disk, and their kubelets evict pods by the share of it that is free: a run that comes to that fails late, and somewhere else.
import { statfs } from 'node:fs/promises';

const GiB = 2 ** 30;

/** Bytes that suites take at most: the snapshots that they start from, and three labs. 12.1 GiB were seen. */
const TAKEN = 14 * GiB;

/**
 * Removes snapshots that tests have made, the oldest first, until there is room for a run: each is made again by whoever needs it. Those of the user stay, and
 * those that a lab stands on.
 *
 * @param {object} machine
 * @param {() => Promise<number>} machine.spare Bytes that may be written before kubelets evict; negative: they do already.
 * @param {readonly { label: string, createdAt: string }[]} machine.snapshots
 * @param {(label: string) => Promise<void>} machine.remove
 * @throws Error where that is not enough.
 */
export async function makeRoom({ spare, snapshots, remove }) {
  const ofTests = snapshots
    .filter(({ label }) => /^t-.+-[\da-f]{4}-[\da-f]{12}$/.test(label))
    .toSorted((one, other) => one.createdAt.localeCompare(other.createdAt));
  for (const { label } of ofTests) {
    if ((await spare()) >= TAKEN) return;
    await remove(label).catch((error) => {
      if (error.code !== 'LAB_SNAPSHOT_IN_USE') throw error;
    });
  }
  const missing = TAKEN - (await spare());
  if (missing > 0)
    throw new Error(
      `the disk of the labs lacks ${Math.ceil(missing / GiB)} GiB, without which kubelets would evict pods (DiskPressure): see slipway lab status, slipway lab snapshots and go clean -cache`,
    );
}

/** The same for this machine; the program must be built. */
export async function makeRoomHere() {
  const { eviction } = await import('../dist/src/checks/preflight/disk-space.js');
  const { stateRoot } = await import('../dist/src/lab/paths.js');
  const { removeSnapshot } = await import('../dist/src/lab/snapshot.js');
  const { readSnapshots } = await import('../dist/src/lab/snapshot-record.js');
  const spare = async () => {
    const { bavail, blocks, bsize } = await statfs(stateRoot()).catch(() => statfs('/var/lib'));
    return (bavail - blocks * Math.max(...eviction.map(({ share }) => share))) * bsize;
  };
  const remove = (label) => removeSnapshot(label).then(() => console.log(`   removed the snapshot ${label}, for room`));
  await makeRoom({ spare, snapshots: await readSnapshots(), remove });
}
