// Helpers for printing messages and running subprocesses. Messages go to stderr, so that stdout carries only the output
// of the command that the user ran.
import { spawnSync } from 'node:child_process';
import path from 'node:path';

export const root = path.resolve(import.meta.dirname, '..', '..');

export function say(text) {
  process.stderr.write(`setup: ${text}\n`);
}

export function fail(text, code = 1) {
  say(text);
  process.exit(code);
}

/** Runs a command without a shell and returns { ok, output } with stdout and stderr in one text. */
export function run(command, args, options = {}) {
  const result = spawnSync(command, args, {
    cwd: root,
    encoding: 'utf8',
    maxBuffer: 64 * 1024 * 1024,
    stdio: ['ignore', 'pipe', 'pipe'],
    ...options,
  });
  const output = `${result.stdout ?? ''}${result.stderr ?? ''}`.trim();
  return { ok: result.status === 0, output: result.error === undefined ? output : result.error.message };
}

/** Runs long work, with a message before it and the duration after it. */
export function step(text, work) {
  say(`${text} …`);
  const started = performance.now();
  const result = work();
  say(`${text}: ${((performance.now() - started) / 1000).toFixed(1)} s`);
  return result;
}

/** Runs set-up with these optional tools, and exits if it fails. */
export function setUpWith(tools) {
  const args = [path.join(root, 'scripts', 'setup'), ...tools.flatMap((tool) => ['--with', tool])];
  const { status } = spawnSync('sh', args, { stdio: 'inherit' });
  if (status !== 0) process.exit(status ?? 1);
}
