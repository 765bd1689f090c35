/** After a signal, a command normally exits within a moment. Work that has to send a last request can delay that. */

const pending = new Set<Promise<unknown>>();

/** The work must end within a few seconds of a signal. A second signal still ends the process at once. */
export function delayingExit<Result>(work: Promise<Result>): Promise<Result> {
  pending.add(work);
  return work.finally(() => pending.delete(work));
}

export async function awaitExitDelays(): Promise<void> {
  await Promise.allSettled(pending);
}
