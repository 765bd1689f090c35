/** The environment that all parts of one simulated fleet share. */
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Random, seededRandom } from '../../../support/random.js';
import type { Outcome } from '../simulation.js';
import { Bus } from './bus.js';
import { VirtualTime } from './virtual-time.js';

export const clusterName = 'fleet';

export interface Site {
  readonly time: VirtualTime;
  readonly bus: Bus;
  readonly random: Random;
  /** The directory that holds the files of all machines. */
  readonly directory: string;
  readonly trace: ((line: string) => void) | undefined;
  /** Reports a failed check, which ends the schedule. */
  readonly violate: (check: string, text: string) => void;
}

export interface Schedule {
  play(): Promise<void>;
  /** Closes the files, however the schedule has ended. */
  close(): void;
}

/** The files are kept in memory if possible, where syncs are free. */
const scratch = existsSync('/dev/shm') ? '/dev/shm' : tmpdir();

/** Runs one schedule. It replaces Node's timers meanwhile, so nothing else may run in this thread. */
export async function simulateSite(
  seed: number,
  onTrace: ((line: string) => void) | undefined,
  create: (site: Site, random: Random) => Schedule,
): Promise<Omit<Outcome, 'operations' | 'coverage'>> {
  const random = seededRandom(seed);
  const time = new VirtualTime(random.fork());
  const directory = mkdtempSync(join(scratch, 'quorate-fleet-'));
  let violation: Outcome['violation'];
  let isOver = false;
  const violate = (check: string, text: string): void => {
    violation ??= { check, text, atMs: time.now };
  };
  const trace = onTrace && ((line: string) => onTrace(`${time.now.toFixed(2).padStart(10)} ${line}`));
  const bus = new Bus(time, random.fork());
  const schedule = create({ time, bus, random: random.fork(), directory, trace, violate }, random);
  const play = async (): Promise<void> => {
    await schedule.play().catch((error: unknown) => violate('liveness', String(error)));
    isOver = true;
  };
  const onRejection = (error: unknown): void => violate('unhandled rejection', String(error));
  process.on('unhandledRejection', onRejection);
  try {
    await time.run(
      () => void play(),
      () => isOver || violation !== undefined,
    );
  } finally {
    process.off('unhandledRejection', onRejection);
    schedule.close();
    rmSync(directory, { recursive: true, force: true });
  }
  return { seed, violation, events: time.events, virtualMs: time.now };
}
