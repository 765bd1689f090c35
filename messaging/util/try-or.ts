/** Returns the result of `work`, or `fallback` if it throws. For synchronous work whose error does not matter. */
export function tryOr<Result, Fallback>(work: () => Result, fallback: Fallback): Result | Fallback {
  try {
    return work();
  } catch {
    return fallback;
  }
}

/** Runs synchronous work that may fail without consequence. The caller's comment says why it may. */
export function ignoringErrors(work: () => void): void {
  try {
    work();
  } catch {
    // The work is optional.
  }
}

/** Undefined if the text is not JSON. */
export function parseOrUndefined(text: string): unknown {
  return tryOr(() => JSON.parse(text), undefined);
}
