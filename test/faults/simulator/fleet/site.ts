/** The environment that all parts of one simulated fleet share. */
import type { Random } from '../../../support/random.js';
import type { Bus } from './bus.js';
import type { VirtualTime } from './virtual-time.js';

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
