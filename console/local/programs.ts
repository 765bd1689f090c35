/** Runs the programs of the system, and looks up its users and groups. */
import { spawnSync } from 'node:child_process';
import { shellWord } from '../../messaging/util/shell-word.js';
import { QuorateError } from '../../messaging/wire/errors.js';

/** Timeout for a program. It is longer than a unit may take to stop. */
const runMaxMs = 120_000;
/** `su` and some remote shells leave these folders out of PATH. */
export const systemFolders = ['/usr/local/sbin', '/usr/local/bin', '/usr/sbin', '/usr/bin', '/sbin', '/bin'];

function spawn(program: string, args: readonly string[]) {
  const env = { ...process.env, PATH: [process.env['PATH'] ?? [], systemFolders].flat().join(':'), LC_ALL: 'C' };
  return spawnSync(program, args, { env, encoding: 'utf8', timeout: runMaxMs, stdio: ['ignore', 'pipe', 'pipe'] });
}

/** The output of a program; null if it fails. */
export function outputOf(program: string, ...args: readonly string[]): string | null {
  const { status, stdout } = spawn(program, args);
  return status === 0 ? stdout.trim() : null;
}

export const succeeds = (program: string, ...args: readonly string[]): boolean => outputOf(program, ...args) !== null;

/** Returns the output of a program. @throws QuorateError `operation-failed` with the program's error output. */
export function run(program: string, ...args: readonly string[]): string {
  const { status, stdout, stderr, error } = spawn(program, args);
  if (status === 0) return stdout.trim();
  const line = [program, ...args].map(shellWord).join(' ');
  throw new QuorateError('operation-failed', `\`${line}\` failed: ${error?.message ?? stderr.trim()}`, {
    remedy: 'Correct that, and run the same command again: it continues where it stopped.',
  });
}

/** Returns the numeric id of a user or group, or null if it does not exist. */
export function idOf(kind: 'passwd' | 'group', name: string): number | null {
  const entry = name === 'root' ? 'root:x:0' : outputOf('getent', kind, name);
  return entry === null ? null : Number(entry.split(':')[2]);
}

export function nameOf(kind: 'passwd' | 'group', id: number): string {
  return outputOf('getent', kind, String(id))?.split(':')[0] ?? String(id);
}
