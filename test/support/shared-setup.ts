/** Lets tests share costly state, and still pass when one of them is run alone with `--match`. */
import test, { type ExecutionContext } from 'ava';

/** Returns a function that does the work at its first call, and gives every caller the same result. */
export function once<Result>(work: () => Promise<Result>): () => Promise<Result> {
  let result: Promise<Result> | undefined;
  return () => {
    result ??= work();
    return result;
  };
}

type Step = (t: ExecutionContext) => Promise<void> | void;

/**
 * Returns a function that declares the serial tests of a scenario. Each test continues from the state that the previous
 * one left. If earlier tests were not selected with `--match`, a test runs their steps first.
 */
export function scenario(
  declare: (title: string, run: Step) => void = test.serial,
): (title: string, step: Step) => void {
  const steps: Step[] = [];
  let begun = 0;
  return (title, step) => {
    const end = steps.push(step);
    declare(title, async (t) => {
      while (begun < end) await Promise.resolve(steps[begun++]?.(t));
    });
  };
}
