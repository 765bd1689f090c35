/**
 * Gives a controller a heap that fits its work. Node sizes the heap by the memory of the machine, and on a large machine lets
 * garbage grow to several times the data in use. These options can only be given when Node starts, so the process replaces itself
 * before it has loaded anything; its process id and standard streams stay.
 */
import { getHeapStatistics } from 'node:v8';

/** In MiB. A smaller young generation costs throughput. Below 2 GiB, V8 collects the old one before it has doubled. */
const semiSpaceMebibytes = 8;
const oldSpaceMebibytes = 2_000;

/**
 * The options to add. There are none if the operator has sized any part of the heap.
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

/** Returns only if the process goes on as it is. */
export function restartWithHeapOptions(): void {
  const { execArgv, execPath, argv0, argv, env } = process;
  const added = heapOptions([...execArgv, env['NODE_OPTIONS'] ?? ''].join(' '), getHeapStatistics().heap_size_limit);
  // The channel to a parent that used `fork` would be lost.
  if (added.length === 0 || process.send !== undefined || namesDescriptor(argv, env)) return;
  try {
    process.execve?.(execPath, [argv0, ...added, ...execArgv, ...argv.slice(1)], env);
  } catch {
    // The platform or Node's permission model does not allow it. The controller then only needs more memory.
  }
}
