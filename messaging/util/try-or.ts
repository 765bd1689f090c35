/** Returns the result of `work`, or `fallback` if it throws. For synchronous work whose error does not matter. */
export function tryOr<Result, Fallback>(work: () => Result, fallback: Fallback): Result | Fallback {
  try {
    return work();
  } catch {
    return fallback;
  }
}

/** Undefined if the text is not JSON. */
export function parseOrUndefined(text: string): unknown {
  return tryOr(() => JSON.parse(text), undefined);
}
