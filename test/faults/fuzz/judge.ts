/** Limits on the memory and log of a process under hostile messages. Pure. */

/**
 * Limit on the growth of resident memory over its initial value, at any moment. The heap may use 256 MiB, and the rest
 * allows for messages that were just read.
 */
export const growthMaxBytes = 400 * 1024 * 1024;
/**
 * The retained heap counts as leaking if it grows by more than this between the second fifth of a run and the last.
 * Caches are full by the second fifth.
 */
export const creepMaxBytes = 16 * 1024 * 1024;
/** Minimum number of samples for the leak check. In a shorter run, caches are still filling. */
const samplesMin = 400;

/** The same message is logged at most once a second. The check allows a few more for the boundaries between seconds. */
const linesPerSecondOfKind = 1;
/** Limit on log lines of all kinds together. */
const linesPerSecondMax = 4;
const linesMin = 20;
const bytesPerSecondMax = 2 * 1024;
const bytesMin = 64 * 1024;

/**
 * Checks a process's memory for excessive growth and for leaks. Returns one sentence for each problem.
 * @param resident samples of the resident memory in bytes, evenly spaced over the run
 * @param retained samples of the heap size after a garbage collection, at the same times
 */
export function judgeMemory(name: string, resident: readonly number[], retained: readonly number[]): readonly string[] {
  const [before = 0] = resident;
  const most = resident.reduce((highest, each) => Math.max(highest, each), 0);
  const creep = creepOf(retained);
  return [
    ...(most - before > growthMaxBytes ? [`${name} grew from ${before} to ${most} bytes`] : []),
    ...(creep > creepMaxBytes
      ? [`${name} goes on growing: its heap holds ${creep} bytes more in the last fifth than in the second`]
      : []),
  ];
}

/**
 * The median of the last fifth of the samples minus that of the second fifth. Returns 0 if there are too few samples.
 */
export function creepOf(samples: readonly number[]): number {
  if (samples.length < samplesMin) return 0;
  const fifth = Math.floor(samples.length / 5);
  return medianOf(samples.slice(-fifth)) - medianOf(samples.slice(fifth, 2 * fifth));
}

/**
 * Checks that a process did not log too much. Returns one sentence for each problem.
 * @param log the lines that were written in `seconds`; controllers and routers write JSON
 */
export function judgeLog(name: string, log: string, seconds: number): readonly string[] {
  const lines = log.split('\n').filter((line) => line !== '');
  const kinds = new Map<string, number>();
  for (const line of lines) {
    const kind = kindOf(line);
    kinds.set(kind, (kinds.get(kind) ?? 0) + 1);
  }
  const ofKindMax = seconds * linesPerSecondOfKind + 5;
  const linesMax = Math.max(linesMin, seconds * linesPerSecondMax);
  const allowedBytes = Math.max(bytesMin, seconds * bytesPerSecondMax);
  return [
    ...[...kinds]
      .filter(([, count]) => count > ofKindMax)
      .map(([kind, count]) => `${name} logged ${count} times in ${Math.round(seconds)} s: ${kind}`),
    ...(lines.length > linesMax ? [`${name} logged ${lines.length} lines in ${Math.round(seconds)} s`] : []),
    ...(log.length > allowedBytes ? [`${name} logged ${log.length} bytes in ${Math.round(seconds)} s`] : []),
    ...(kinds.has(foreign)
      ? [`${name} wrote what is no line of its log: ${lines.find((line) => kindOf(line) === foreign)}`]
      : []),
  ];
}

/** The kind of any line that is not JSON, such as a stack trace or Node's warning about leaking listeners. */
const foreign = 'no line of the log';

function kindOf(line: string): string {
  try {
    const { level, message } = JSON.parse(line) as { readonly level?: unknown; readonly message?: unknown };
    return `${String(level)} ${String(message)}`;
  } catch {
    return foreign;
  }
}

function medianOf(values: readonly number[]): number {
  const sorted = [...values].sort((a, b) => a - b);
  return sorted[Math.floor(sorted.length / 2)] ?? 0;
}
