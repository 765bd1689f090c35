/** Signal handling and log output for long-running commands, such as controllers and routers. */
import { isatty } from 'node:tty';
import { type LogFields, type LogFormat, type LogLevel, logLevels, logLine } from '../../../messaging/util/log-line.js';
import { LogOutput } from '../../../messaging/util/log-output.js';
import type { CommandContext } from '../../terminal/context.js';

const standardError = 2;
/** Maximum time to wait for the last log lines to be written. */
const flushMaxMs = 1_000;

export interface Daemon {
  readonly stop: AbortSignal;
  readonly logOutput: LogOutput;
  readonly logFormat: LogFormat;
}

export interface DaemonSettings {
  readonly exitWithParent: boolean;
  readonly logFormat?: 'json' | 'text' | undefined;
}

/**
 * Runs a controller or a router. Tools that rotate logs or reload services send SIGHUP or SIGUSR1. By default, SIGHUP
 * would end the process in a way that systemd counts as a success, and SIGUSR1 would open Node's debugger on a port.
 * There is nothing to reload, so both are ignored, unless SIGHUP means that the terminal that shows the log has closed.
 */
export async function runDaemon(
  context: CommandContext,
  settings: DaemonSettings,
  run: (daemon: Daemon) => Promise<void>,
): Promise<void> {
  const { out } = context;
  const hadTerminal = isatty(standardError);
  const hangUp = new AbortController();
  const onHangUp = (): void => {
    if (hadTerminal && !isatty(standardError)) hangUp.abort();
  };
  const ignore = (): void => undefined;
  process.on('SIGHUP', onHangUp).on('SIGUSR1', ignore).on('SIGUSR2', ignore);
  const isText = settings.logFormat === undefined ? hadTerminal : settings.logFormat === 'text';
  const hasColour = out.style('dim', 'text', out.io.stderr) !== 'text';
  const logOutput = new LogOutput(standardError);
  const stop = AbortSignal.any([stopSignal(context, settings.exitWithParent), hangUp.signal]);
  const logFormat = isText ? (hasColour ? 'coloured' : 'text') : 'json';
  // Log the variables at the start. A daemon retries its connection forever, so no error would ever name them.
  const message = context.variablesAdvice;
  if (message !== undefined)
    logOutput.write(logLine({ at: Date.now(), level: 'info', message, by: {}, fields: {} }, logFormat));
  try {
    await run({ stop, logOutput, logFormat });
  } finally {
    // If a write to the log is blocked, the process has to kill itself with a signal, because a normal exit waits for
    // all threads.
    if (!(await logOutput.flush(flushMaxMs))) {
      process.removeAllListeners('SIGTERM');
      process.kill(process.pid, stop.aborted ? 'SIGTERM' : 'SIGKILL');
    }
    process.off('SIGHUP', onHangUp).off('SIGUSR1', ignore).off('SIGUSR2', ignore);
  }
}

/** Longest time for an orderly stop after the parent has ended. */
const orphanStopMaxMs = 4_000;

/**
 * Returns an abort signal that fires on SIGINT or SIGTERM. With `exitWithParent`, it also fires when standard input
 * closes. Only the parent holds that pipe open, so it closes no matter how the parent ends.
 */
export function stopSignal({ out, signal }: CommandContext, exitWithParent: boolean): AbortSignal {
  if (!exitWithParent) return signal;
  const gone = new AbortController();
  const end = (): void => {
    gone.abort();
    setTimeout(() => process.exit(1), orphanStopMaxMs).unref();
  };
  out.io.stdin.once('end', end).once('error', end);
  out.io.stdin.resume();
  return AbortSignal.any([signal, gone.signal]);
}

/** The log of a router. As on a controller, SIGUSR2 switches between `debug` and the configured level. */
export function routerLog({ logOutput, logFormat }: Daemon, by: LogFields, configured: LogLevel) {
  let lowest = configured;
  const write = (level: LogLevel, message: string, fields: LogFields): void =>
    logOutput.write(logLine({ at: Date.now(), level, message, by, fields }, logFormat));
  logOutput.onResumed = (dropped) => write('warn', 'lines of the log were dropped', { code: 'log-dropped', dropped });
  process.on('SIGUSR2', () => {
    const from = lowest;
    lowest = from === 'debug' ? configured : 'debug';
    write('info', 'changed the level of the log', { from, to: lowest, because: 'SIGUSR2' });
  });
  return (level: LogLevel, message: string, fields: LogFields = {}): void => {
    if (logLevels.indexOf(level) >= logLevels.indexOf(lowest)) write(level, message, fields);
  };
}
