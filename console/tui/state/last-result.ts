/** Repeats the last result while the arguments stay the same, so that a list is not computed again for every frame. */
export function lastResultOf<Given extends readonly unknown[], Result>(
  compute: (...given: Given) => Result,
): (...given: Given) => Result {
  let last: { readonly given: Given; readonly result: Result } | undefined;
  return (...given) => {
    if (last === undefined || last.given.some((each, at) => each !== given[at]))
      last = { given, result: compute(...given) };
    return last.result;
  };
}
