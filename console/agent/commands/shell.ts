/** Runs one of the agent's commands in a shell, with limits on its time and on the output that is kept. */

import { type ChildProcess, spawn } from 'node:child_process';
import { addAbortListener, once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { Socket } from 'node:net';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { stripVTControlCharacters } from 'node:util';
import { withMaskedKeys } from '../../../messaging/util/masks.js';
import { ignoringErrors, tryOr } from '../../../messaging/util/try-or.js';

export interface ShellOptions {
  readonly env: NodeJS.ProcessEnv;
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
  /** Text for standard input. Standard output is then the result, and is collected up to `outputBytesMax`. */
  readonly input?: string;
  /** True if processes that the command starts in the background may outlive it. Otherwise they are killed. */
  readonly mayStartDaemon?: boolean;
  /** True if the first line that fails ends the command, as with `sh -e`. */
  readonly stopsAtError?: boolean;
}

/** How a command has failed. */
export type Ending =
  | { readonly type: 'exit'; readonly code: number | null }
  | { readonly type: 'signal'; readonly signal: NodeJS.Signals }
  | { readonly type: 'timeout'; readonly afterMs: number }
  | { readonly type: 'interrupted' | 'overflow' };

export type ShellResult =
  | { readonly isOk: true; readonly output: Buffer; readonly said?: string }
  /** `said` has a line for the end of the error output, and one for that of the output, unless that is empty. */
  | { readonly isOk: false; readonly ending: Ending; readonly said: string };

export type Shell = (line: string, options: ShellOptions) => Promise<ShellResult>;

const outputMebibytesMax = 16;
export const outputBytesMax = outputMebibytesMax * 1024 * 1024;
const tailBytesMax = 4096;
/** Keys are masked before the output is cut, and a key is recognised only with its first line. */
const maskedBytesMax = 128 * 1024;
/** Time between SIGTERM and SIGKILL. SIGTERM comes first, because `sudo` can pass only that signal on. */
const terminateMaxMs = 1_000;
/** How long to wait for the end of the output after the shell has exited. A daemon can hold the streams open for ever. */
const drainMaxMs = 250;
/** If the output stays open for this long after the shell has exited, another process is holding it open. */
const exitMaxMs = 50;

export async function runShell(line: string, options: ShellOptions): Promise<ShellResult> {
  const { env, timeoutMs, signal, input, mayStartDaemon = false, stopsAtError = false } = options;
  if (signal?.aborted === true) return { isOk: false, ending: { type: 'interrupted' }, said: '' };
  // Node connects a child through sockets, which cannot be opened as /dev/stdin. `cat` puts a real pipe in between.
  const flags = stopsAtError ? '-ec' : '-c';
  const words = input === undefined ? [flags, line] : ['-c', `cat | /bin/sh ${flags} "$1"`, 'sh', line];
  // The command gets its own session, so that its children can be ended with it.
  const child = spawn('/bin/sh', words, { env, detached: true });
  await once(child, 'spawn');
  // A command need not read its input.
  child.stdin.on('error', () => undefined).end(input);
  const exited = new Promise<void>((resolve) => child.once('exit', () => resolve()));
  const closed = new Promise<void>((resolve) => child.once('close', () => resolve()));
  // Wait one more turn: if this process was busy, the timer fires before the pending output has been read.
  const closedWithin = (waitMs: number) =>
    Promise.race([closed.then(() => true), sleep(waitMs, undefined, { ref: false }).then(() => nextTurn(false))]);
  const stop = Promise.withResolvers<Ending>();
  const errors = new Tail(maskedBytesMax);
  const output = new Tail(input === undefined ? maskedBytesMax : outputBytesMax);
  child.stderr.on('data', (chunk: Buffer) => errors.add(chunk));
  child.stdout.on('data', (chunk: Buffer) => {
    if (!output.add(chunk) && input !== undefined) stop.resolve({ type: 'overflow' });
  });
  const interrupt = (): void => stop.resolve({ type: 'interrupted' });
  // Unlike a plain listener, this one is also called if the signal has aborted during the start.
  const listening = signal && addAbortListener(signal, interrupt);
  const timer = setTimeout(() => stop.resolve({ type: 'timeout', afterMs: timeoutMs }), timeoutMs);

  // The result of a command with input is complete only at the end of its output.
  const stoppedFor = await Promise.race([input === undefined ? exited : closed, stop.promise]);
  clearTimeout(timer);
  listening?.[Symbol.dispose]();
  if (stoppedFor !== undefined) {
    signalSession(child, 'SIGTERM');
    await closedWithin(terminateMaxMs);
  }
  const keepsChildren = mayStartDaemon && stoppedFor === undefined;
  if (!keepsChildren) {
    signalGroup(child.pid, 'SIGKILL');
    // Searching the session reads all of /proc, so do it only if a process may be left.
    if (stoppedFor !== undefined || !(await closedWithin(exitMaxMs))) signalSession(child, 'SIGKILL');
  }
  await closedWithin(drainMaxMs);
  release(child, keepsChildren);

  // The standard output of a command with input is the rendered file, which may hold secrets, so it is left out.
  const said = endsOf(input === undefined ? [errors, output] : [errors]);
  if (stoppedFor === undefined && child.exitCode === 0) return { isOk: true, output: output.bytes(), said };
  const ending: Ending =
    stoppedFor ??
    (child.signalCode === null ? { type: 'exit', code: child.exitCode } : { type: 'signal', signal: child.signalCode });
  return { isOk: false, ending, said };
}

const endsOf = (tails: readonly Tail[]): string =>
  endsWithin(
    tails.map((each) => each.text()),
    tailBytesMax,
  ).join('\n');

/** Cuts up to two texts to their ends, which together fit the length. Each gets half, and what the other leaves. */
export function endsWithin(texts: readonly string[], lengthMax: number): readonly string[] {
  const total = texts.join('').length;
  return texts
    .filter((text) => text !== '')
    .map((text) => {
      const share = Math.max(Math.floor(lengthMax / 2), lengthMax - (total - text.length));
      return text.length <= share ? text : `…${text.slice(-share).toWellFormed()}`;
    });
}

export function endingText(ending: Ending): string {
  switch (ending.type) {
    case 'exit':
      return `exit code ${ending.code}`;
    case 'signal':
      return `ended by ${ending.signal}`;
    case 'timeout':
      return `timed out after ${ending.afterMs / 1000} s`;
    case 'interrupted':
      return 'interrupted';
    case 'overflow':
      return `more than ${outputMebibytesMax} MiB of output`;
  }
}

/** A child may begin a process group of its own, as GNU `timeout` does, but stays in the session. Only a daemon leaves that. */
function signalSession({ pid }: ChildProcess, signal: NodeJS.Signals): void {
  if (pid === undefined) return;
  for (const group of new Set([pid, ...groupsIn(pid)])) signalGroup(group, signal);
}

/** Errors are ignored: the group may have ended, or may have only processes of another user left. */
function signalGroup(group: number | undefined, signal: NodeJS.Signals): void {
  if (group !== undefined) ignoringErrors(() => process.kill(-group, signal));
}

/** The process groups of a session. Empty on a system without /proc. */
function groupsIn(session: number): ReadonlySet<number> {
  const pids = tryOr(() => readdirSync('/proc'), []).filter((name) => /^\d+$/.test(name));
  const groups = pids.flatMap((pid) => {
    const stat = tryOr(() => readFileSync(`/proc/${pid}/stat`, 'latin1'), '');
    // The program's name is in brackets, and may contain any character.
    const [_state, _parent, group, ownSession] = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    return Number(ownSession) === session ? Number(group) : [];
  });
  return new Set(groups);
}

/** Lets the agent exit whatever the command has left behind. A daemon's output is still read, so that it can write. */
function release(child: ChildProcess, keepsChildren: boolean): void {
  child.unref();
  for (const stream of [child.stdout, child.stderr]) {
    if (keepsChildren && stream instanceof Socket) stream.removeAllListeners('data').resume().unref();
    else stream?.destroy();
  }
}

/** The last bytes of a stream. */
class Tail {
  readonly #bytesMax: number;
  readonly #chunks: Buffer[] = [];
  #heldBytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** Returns false once the stream is longer than the limit. */
  add(chunk: Buffer): boolean {
    this.#chunks.push(chunk);
    this.#heldBytes += chunk.length;
    while (this.#heldBytes - (this.#chunks[0]?.length ?? 0) > this.#bytesMax)
      this.#heldBytes -= this.#chunks.shift()?.length ?? 0;
    return this.#heldBytes <= this.#bytesMax;
  }

  bytes(): Buffer {
    return Buffer.concat(this.#chunks).subarray(-this.#bytesMax);
  }

  /** The bytes as one line, without colours, control characters and private keys. */
  text(): string {
    return withMaskedKeys(stripVTControlCharacters(this.bytes().toString()))
      .replaceAll(/[\s\p{Cc}]+/gu, ' ')
      .trim();
  }
}
