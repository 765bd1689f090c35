/** One schedule of whole controllers, real router clients and API clients, on a simulated bus in virtual time. */
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { seededRandom } from '../../../support/random.js';
import type { Coverage } from '../coverage.js';
import type { Outcome } from '../simulation.js';
import { Bus } from './bus.js';
import { episodes, founding } from './episodes.js';
import { type Episode, Fleet } from './fleet.js';
import { VirtualTime } from './virtual-time.js';

const episodesOfSchedule = 3;
/** The files are kept in memory if possible, where syncs are free. */
const scratch = existsSync('/dev/shm') ? '/dev/shm' : tmpdir();

/**
 * Runs one schedule. It replaces Node's timers meanwhile, so nothing else may run in this thread.
 * @param script runs in place of the random episodes
 */
export async function simulateFleet(
  seed: number,
  onTrace?: (line: string) => void,
  script?: Episode,
): Promise<Outcome> {
  const random = seededRandom(seed);
  const time = new VirtualTime(random.fork());
  const directory = mkdtempSync(join(scratch, 'quorate-fleet-'));
  const coverage: Coverage = {};
  let violation: Outcome['violation'];
  let isOver = false;
  const violate = (check: string, text: string): void => {
    violation ??= { check, text, atMs: time.now };
  };
  const trace = onTrace && ((line: string) => onTrace(`${time.now.toFixed(2).padStart(10)} ${line}`));
  const fleet = new Fleet({
    time,
    bus: new Bus(time, random.fork()),
    random: random.fork(),
    directory,
    trace,
    violate,
  });

  async function play(): Promise<void> {
    await founding(fleet);
    await fleet.settle();
    await (script ?? playEpisodes)(fleet);
    isOver = true;
  }

  async function playEpisodes(): Promise<void> {
    const all = Object.entries(episodes);
    for (let count = 0; count < episodesOfSchedule; count += 1) {
      // Consecutive seeds begin with different episodes, so that a short run covers all episodes.
      const [name, episode] = (count === 0 ? all[seed % all.length] : undefined) ?? random.pick(all);
      trace?.(`episode: ${name}`);
      coverage[`fleet: ${name}`] = (coverage[`fleet: ${name}`] ?? 0) + 1;
      await episode(fleet);
      await fleet.settle();
    }
  }

  const onRejection = (error: unknown): void => violate('unhandled rejection', String(error));
  process.on('unhandledRejection', onRejection);
  try {
    await time.run(
      () => {
        void fleet.watch();
        play().catch((error: unknown) => violate('liveness', String(error)));
      },
      () => isOver || violation !== undefined,
    );
  } finally {
    process.off('unhandledRejection', onRejection);
    for (const machine of [...fleet.members, ...fleet.spares, ...fleet.retired]) machine.abandon();
    rmSync(directory, { recursive: true, force: true });
  }
  return { seed, violation, events: time.events, operations: fleet.clients.requests, virtualMs: time.now, coverage };
}
