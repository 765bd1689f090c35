/** Chooses the paths by which units name Node and nats-server, and notices when another program is behind them. */

import { accessSync, closeSync, constants, openSync, readlinkSync, readSync, realpathSync, statSync } from 'node:fs';
import { delimiter, dirname, join, resolve } from 'node:path';
import { fail } from '../../../messaging/rules/operations/finding.js';
import { tryOr } from '../../../messaging/util/try-or.js';
import { inOrder } from '../../../messaging/util/words.js';
import type { Finding } from '../../../messaging/wire/schemas/operations.js';
import { systemFolders } from '../../local/programs.js';
import { packageRoot } from '../../package-paths.js';

function isProgram(file: string): boolean {
  return tryOr(() => {
    accessSync(file, constants.X_OK);
    return statSync(file).isFile();
  }, false);
}

function programsNamed(name: string, env: NodeJS.ProcessEnv): readonly string[] {
  const folders = [...(env['PATH'] ?? '').split(delimiter).filter((each) => each.startsWith('/')), ...systemFolders];
  return folders.map((folder) => join(folder, name)).filter(isProgram);
}

/** Every installation and removal runs these programs. */
export const systemPrograms = ['systemctl', 'getent', 'sync'];

export const lackFinding = (host: string, names: readonly string[]): Finding =>
  fail(
    'programs',
    `${host} lacks the ${names.length === 1 ? 'program' : 'programs'} ${inOrder(names)}`,
    `Install what is missing (see "Requirements" in docs/guides/deployment.md), and run the same command again.${names.includes('quorate') ? ' --archive installs Quorate.' : ''}`,
  );

export function programFindings(names: readonly string[]): readonly Finding[] {
  const missing = [...new Set(names)].filter((name) => programsNamed(name, process.env).length === 0);
  return missing.length === 0 ? [] : [lackFinding('this host', missing)];
}

/** Prefers a link to the program, because an upgrade may point the link elsewhere, and delete the file. */
function lastingPath(file: string, name: string, env: NodeJS.ProcessEnv): string {
  const real = realpathSync(file);
  if (reachFindings(real).length > 0) return real;
  const candidates = [
    ...programsNamed(name, {}),
    ...[file, ...programsNamed(name, env)].filter((each) => each !== real),
  ];
  return candidates.find((each) => realpathSync(each) === real && reachFindings(each).length === 0) ?? real;
}

/** The Node of an archive is replaced with its folder, and `deploy/ssh/host.sh` recognises an archive by this path. */
export const nodeProgram = (): string =>
  process.execPath === join(packageRoot, 'runtime', 'node')
    ? process.execPath
    : lastingPath(process.execPath, 'node', process.env);

export function findNatsProgram(env: NodeJS.ProcessEnv): string | null {
  const named = env['NATS_SERVER'];
  const [found] = named ? [resolve(named)].filter(isProgram) : programsNamed('nats-server', env);
  return found === undefined ? null : lastingPath(found, 'nats-server', env);
}

/** Whether the file from which a process was started has been replaced, or its link points to another one. */
export function runsReplacedProgram(pid: number, file: string): boolean {
  return tryOr(() => {
    const running = readlinkSync(`/proc/${pid}/exe`);
    return running.endsWith(' (deleted)') || (running !== realpathSync(file) && !isScript(file));
  }, false);
}

function isScript(file: string): boolean {
  const descriptor = openSync(file, 'r');
  const start = Buffer.alloc(2);
  try {
    readSync(descriptor, start);
    return start.toString() === '#!';
  } finally {
    closeSync(descriptor);
  }
}

/** Checks that a service can run this file. The units hide home and temporary folders from their services. */
export function reachFindings(file: string): readonly Finding[] {
  const remedy = 'Install it for the whole system, below /usr or /opt, and readable by all users.';
  if (/^\/(root|home|run\/user|tmp|var\/tmp)\//.test(file))
    return [fail('programs', `a service cannot run ${file}: home and temporary folders are hidden from it`, remedy)];
  for (let path = file; path !== '/'; path = dirname(path))
    if ((statSync(path).mode & (path === file ? 0o004 : 0o001)) === 0)
      return [fail('programs', `a service cannot run ${file}: other users have no access to ${path}`, remedy)];
  return [];
}
