/**
 * Sets heap limits that suit a controller's workload. Node sizes the heap by the memory of the machine, and on a large
 * machine lets garbage grow to several times the live data. The heap options can only be given when Node starts, so the
 * process re-executes itself before it has loaded anything. It keeps its process id and standard streams.
 */
import { getHeapStatistics } from 'node:v8';

/**
 * Sizes of the young and the old generation, in MiB. A smaller young generation would cost throughput. With a limit
 * below 2 GiB, V8 collects the old generation before it has doubled in size.
 */
const semiSpaceMebibytes = 8;
const oldSpaceMebibytes = 2_000;

/**
 * Returns the Node options to add. There are none if the operator has sized any part of the heap.
 * @param given the options of Node, from its command line and from `NODE_OPTIONS`
 */
export function heapOptions(given: string, heapLimitBytes: number): readonly string[] {
  if (/--max[-_](semi[-_]space|old[-_]space|heap)[-_]size/.test(given)) return [];
  const isLimitHigher = heapLimitBytes > 1.25 * oldSpaceMebibytes * 2 ** 20;
  return [
    `--max-semi-space-size=${semiSpaceMebibytes}`,
    ...(isLimitHigher ? [`--max-old-space-size=${oldSpaceMebibytes}`] : []),
  ];
}

/** Whether a setting names an inherited file descriptor, such as `--token-file /dev/fd/3`. A restart would close it. */
export function namesDescriptor(argv: readonly string[], env: NodeJS.ProcessEnv): boolean {
  return [...argv, ...Object.values(env)].some((value) => /\/(dev|proc\/self)\/fd\//.test(value ?? ''));
}

/** Whether the options start a profiler. Its signal would kill the process if it arrived during a restart. */
export const startsProfiler = (given: string): boolean => /--(cpu[-_])?prof(\s|$)/.test(given);

/** Re-executes the process with the heap options. Returns only if that is unnecessary or impossible. */
export function restartWithHeapOptions(): void {
  const { execArgv, execPath, argv0, argv, env } = process;
  const given = [...execArgv, env['NODE_OPTIONS'] ?? ''].join(' ');
  const added = heapOptions(given, getHeapStatistics().heap_size_limit);
  // Do not re-execute a child of `fork`, because its IPC channel to the parent would be lost.
  if (added.length === 0 || process.send !== undefined || namesDescriptor(argv, env) || startsProfiler(given)) return;
  try {
    process.execve?.(execPath, [argv0, ...added, ...execArgv, ...argv.slice(1)], env);
  } catch {
    // The platform or Node's permission model does not allow `execve`. The only consequence is that the controller uses
    // more memory.
  }
}
