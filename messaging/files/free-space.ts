/** The space that an ordinary user can still fill on a file system. */
import { type StatsFs, statfsSync } from 'node:fs';

/**
 * Blocks are counted in units of `frsize`. Older versions of Node report only `bsize`, which is the same except on a few file
 * systems, such as virtiofs.
 */
export function freeBytesIn({ bavail, bsize, frsize }: Pick<StatsFs, 'bavail' | 'bsize'> & Partial<StatsFs>): number {
  return bavail * (frsize || bsize);
}

export const freeBytesAt = (path: string): number => freeBytesIn(statfsSync(path));
