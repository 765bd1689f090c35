/** A simulated disk without faults, for tests of components that need a storage but no simulation. */
import { seededRandom } from '../../support/random.js';
import { type DiskSurroundings, SimulatedDisk, SimulatedStorage, SnapshotRegistry } from './disk.js';

/** Shared by all disks, because members that exchange snapshots need the same registry. */
const registry = new SnapshotRegistry();

export const quietSurroundings: DiskSurroundings = {
  random: seededRandom(1),
  now: () => 0,
  later: (_delayMs, call) => void setImmediate(call),
  powerOff: () => undefined,
  persisted: () => undefined,
  installed: () => undefined,
  recovered: () => undefined,
  fired: () => undefined,
  doubted: () => undefined,
};

export function openQuietDisk(nodeId: string, surroundings: Partial<DiskSurroundings> = {}) {
  const disk = new SimulatedDisk();
  const storage = new SimulatedStorage(nodeId, disk, registry, {
    ...quietSurroundings,
    ...surroundings,
  });
  return { disk, storage };
}
