/** Lets processes of this user read and replace one small file in turn. */
import { mkdirSync, rmSync, statSync } from 'node:fs';

const retryMs = 10;
/** The work takes milliseconds, so a lock that stays the same for this long was left by a process that has died. */
const staleAfterMs = 5_000;

export function withFileLock<Result>(file: string, work: () => Result): Result {
  const lock = `${file}.lock`;
  const isHeld = acquire(lock);
  try {
    return work();
  } finally {
    if (isHeld) rmSync(lock, { recursive: true, force: true });
  }
}

/** False if the folder allows no lock. The write then names the cause, or succeeds through a link to another folder. */
function acquire(lock: string): boolean {
  let seen: { readonly createdMs: number | undefined; readonly atMs: number } | undefined;
  for (;;) {
    try {
      mkdirSync(lock);
      return true;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EEXIST') return false;
    }
    const createdMs = statSync(lock, { throwIfNoEntry: false })?.ctimeMs;
    if (seen === undefined || seen.createdMs !== createdMs) seen = { createdMs, atMs: performance.now() };
    else if (performance.now() - seen.atMs > staleAfterMs) rmSync(lock, { recursive: true, force: true });
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, retryMs);
  }
}
