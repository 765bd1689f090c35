/** The simulated disk with nothing wrong, for tests of a part that needs a storage and no simulation. */
import { seededRandom } from '../../support/random.js';
import { type DiskSurroundings, SimulatedDisk, SimulatedStorage, SnapshotRegistry } from './disk.js';

/** Members that send each other snapshots need one registry. */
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
