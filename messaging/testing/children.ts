/**
 * Kills the processes and removes the directories of a test, whether the test finishes, throws or is killed.
 *
 * Every child process and temporary directory of this process is registered here. On a normal exit, an `exit` handler
 * cleans them up. All other cases are covered by the watchdog, a small shell script in its own session that receives
 * the same registrations through a pipe. When this process dies, the pipe closes, and the watchdog cleans up. (Linux
 * has PDEATHSIG for this, but a closed pipe works on every system.)
 */

import { type ChildProcess, spawn } from 'node:child_process';
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { Socket } from 'node:net';
import { ignoringErrors, tryOr } from '../util/try-or.js';

// Input lines: "+ PID", "- PID", "d DIRECTORY". At the end of the input, the script kills the processes, waits a moment for the
// kernel, and removes the directories.
const watchdogScript = `
trap '' INT TERM HUP
pids=' '
directories=''
while read -r what value; do
  case $what in
    +) pids="$pids$value " ;;
    -) case $pids in *" $value "*) pids="\${pids%% $value *} \${pids#* $value }" ;; esac ;;
    d) directories="$directories$value
" ;;
  esac
done
for pid in $pids; do kill -9 "$pid" 2>/dev/null; done
[ "$pids" = ' ' ] || sleep 0.2
printf '%s' "$directories" | while read -r directory; do rm -rf "$directory"; done
`;

let watchdog: ChildProcess | undefined;
const pids = new Set<number>();
const directories = new Set<string>();

function tellWatchdog(line: string): void {
  if (watchdog === undefined) {
    watchdog = spawn('sh', ['-c', watchdogScript], { detached: true, stdio: ['pipe', 'ignore', 'ignore'] });
    watchdog.unref();
    if (watchdog.stdin instanceof Socket) watchdog.stdin.unref();
    watchdog.stdin?.on('error', () => {});
    process.once('exit', endEverything);
  }
  watchdog.stdin?.write(`${line}\n`);
}

function endEverything(): void {
  for (const pid of pids) signalIfThere(pid, 'SIGKILL');
  for (const directory of directories) {
    // A process may have written files while it was killed; the watchdog removes those.
    ignoringErrors(() => rmSync(directory, { recursive: true, force: true }));
  }
}

export function signalIfThere(pid: number, signal: NodeJS.Signals): void {
  // The process may already have ended.
  ignoringErrors(() => process.kill(pid, signal));
}

/**
 * Whether the process is still running. A zombie, which has exited but has not been reaped, does not count as running.
 */
export function isAlive(pid: number): boolean {
  return tryOr(() => process.kill(pid, 0), false) && (!existsSync('/proc/self/stat') || !isZombie(pid));
}

function isZombie(pid: number): boolean {
  // Format: "PID (NAME) STATE …", where the name may contain anything.
  return tryOr(() => /^.*\) Z /.test(readFileSync(`/proc/${pid}/stat`, 'utf8')), true);
}

/** Registers a process to be killed when the test's process ends. A negative id registers a whole process group. */
export function endWithUs(pid: number): void {
  pids.add(pid);
  tellWatchdog(`+ ${pid}`);
}

/** Unregisters a process. Call this when it has ended, because its id may be reused. */
export function hasEnded(pid: number): void {
  if (pids.delete(pid)) tellWatchdog(`- ${pid}`);
}

/** Removes the directory when the test's process ends. */
export function removeWithUs(directory: string): void {
  directories.add(directory);
  tellWatchdog(`d ${directory}`);
}
