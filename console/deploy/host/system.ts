/** Asks systemd about units, and controls them. */
import { join } from 'node:path';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { outputOf, run } from '../../local/programs.js';
import { packageRoot } from '../../package-paths.js';
import { unitFolder } from './layout.js';

/** Writes to disk what other programs have left in memory: the package, Node, users, and the links of enabled units. */
export function flushDisks(): void {
  run('sync', '-f', '/etc', unitFolder, '/var/lib', packageRoot, process.execPath);
}

export interface UnitState {
  readonly isActive: boolean;
  readonly isEnabled: boolean;
  /** systemd's invocation id, which changes with each start of the unit's process. */
  readonly invocation: string;
  /** Start of that process, in milliseconds since 1970. */
  readonly startedAt: number;
  readonly pid: number;
  /** The program that the unit starts, including the effect of `systemctl edit`. */
  readonly program: string;
  /** The file of Quorate that the program runs, if it is Node. */
  readonly script: string;
}

export function unitState(unit: string): UnitState {
  const properties =
    '--property=ActiveState,UnitFileState,InvocationID,MainPID,ExecStart,ExecMainStartTimestampMonotonic';
  const lines = run('systemctl', 'show', properties, unit).split('\n');
  const value = (name: string): string => lines.find((line) => line.startsWith(`${name}=`))?.split('=')[1] ?? '';
  // `process.hrtime` and systemd's timestamp both use CLOCK_MONOTONIC, so they can be subtracted.
  const runningMs =
    (Number(process.hrtime.bigint() / 1_000n) - Number(value('ExecMainStartTimestampMonotonic'))) / 1_000;
  return {
    isActive: value('ActiveState') === 'active',
    isEnabled: value('UnitFileState') === 'enabled',
    invocation: value('InvocationID'),
    pid: Number(value('MainPID')),
    program: /^ExecStart=\{ path=([^;]*) ;/m.exec(lines.join('\n'))?.[1] ?? '',
    script: /^ExecStart=.*? argv\[\]=.*? (\/.*?\/dist\/\S+)/m.exec(lines.join('\n'))?.[1] ?? '',
    startedAt: Date.now() - runningMs,
  };
}

/** The settings that the controller's unit gives as variables. Upgrades read them with the same script. */
export function controllerEnvironment(): NodeJS.ProcessEnv {
  const script = join(packageRoot, 'dist', 'packed', 'host.sh');
  const output = run('sh', script, 'with_unit_settings', '0', process.execPath, 'env', '-0');
  return Object.fromEntries(
    output
      .split('\0')
      .filter(Boolean)
      .map((variable) => variable.split(/=(.*)/s)),
  );
}

/** Returns the last journal lines of one invocation of a unit, including systemd's own messages about it. */
export function logOf({ invocation }: UnitState, lines: number): string {
  const only = [`_SYSTEMD_INVOCATION_ID=${invocation}`, '+', `INVOCATION_ID=${invocation}`];
  return outputOf('journalctl', '--quiet', '--no-pager', '--output=cat', `--lines=${lines}`, ...only) ?? '';
}

const logLinesShown = 8;

/** Returns a remedy text that shows the last lines of the unit's log, followed by `advice`. */
export function withLog(unit: string, advice: string, state = unitState(unit)): string {
  outputOf('journalctl', '--sync');
  return `${logOf(state, logLinesShown)}\n${advice} The whole log: \`journalctl --unit ${unit}\`.`.trimStart();
}

export function stopped(unit: string, state?: UnitState): QuorateError {
  return new QuorateError('process-ended', `${unit} has stopped`, {
    remedy: withLog(unit, 'Correct that, and run the same command again.', state),
  });
}
