/**
 * Entry point of the command line: finds the command, resolves its settings, runs it, and turns the outcome into an exit code.
 * The commands themselves are in commands/.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { keptFiles } from '../../messaging/files/keep-aside.js';
import { tryOr } from '../../messaging/util/try-or.js';
import { softwareVersion } from '../../messaging/version.js';
import { toQuorateError } from '../../messaging/wire/errors.js';
import { aborted, type ExitCode, usageError } from '../terminal/context.js';
import { type Io, Output, type OutputOptions } from '../terminal/output.js';
import { outputFailure, processIo } from '../terminal/process-streams.js';
import { outputSettings } from './config/common.js';
import { resolveSettings } from './config/resolve.js';
import { asksControllers, sourcesOf } from './config/sources.js';
import { chooseTarget, targetOf } from './config/target.js';
import { configKeysOf, defineGroup } from './framework/command.js';
import { findCommand, type ParsedLine, parseLine } from './framework/parse.js';
import { type Completion, completeWords, type Question } from './help/completion.js';
import { renderHelp } from './help/help.js';

const stopGraceMs = 300;
/** Maximum time to wait at exit for the last error or log lines to be read. */
const lastLinesMaxMs = 1_000;
const exitOnSignal = { SIGHUP: 129, SIGINT: 130, SIGTERM: 143 } as const;
type StopSignal = keyof typeof exitOnSignal;
/** Maximum line width of the help, because longer lines are hard to read. */
const helpWidthMax = 100;

/** Loaded on demand, because controllers should start fast, and do not need the other commands. */
const allCommands = () => import('./commands/index.js');
const knownKeys = async () => configKeysOf((await allCommands()).commands);
type Tree = Pick<Awaited<ReturnType<typeof allCommands>>, 'commands' | 'root'>;

export async function main(args: readonly string[]): Promise<void> {
  const io = processIo();
  const code = await runCli(args, io);
  await Promise.race([io.flush?.(), sleep(lastLinesMaxMs)]);
  // Exit without waiting for open handles, such as a socket that closes slowly.
  process.exit(code);
}

/** Runs a command line, and returns its exit code. Never throws: errors are printed to stderr. */
export async function runCli(args: readonly string[], io: Io): Promise<ExitCode> {
  if (args[0] === '__complete') return printCompletions(args.slice(1), io, await allCommands());
  // Until the settings are resolved, the format of errors is taken from the raw arguments.
  let out = new Output(io, { json: args.includes('--json'), quiet: false, noColor: (io.env['NO_COLOR'] ?? '') !== '' });
  let isDaemon = false;
  try {
    const line = (await readAlone(args)) ?? (await readLine(args));
    const isQuestion = line.wantsVersion || line.wantsHelp || line.command.path[0] === 'help';
    if (!isQuestion) out = new Output(io, outputOptionsOf(line, io));
    isDaemon = !isQuestion && line.command.runsUntilStopped === true;
    const code = isQuestion ? await answerQuestion(line, out) : await runCommand(line, out, args);
    // A daemon prints only its log, and a failure to write the log must not affect the exit code.
    const failure = isDaemon || code > 128 ? null : await outputFailure(io);
    if (failure === null) return code;
    out.error(failure);
    return code === 0 ? 1 : code;
  } catch (error) {
    out.error(error);
    if (!isDaemon) await io.flush?.();
    return exitCodeOf(error);
  }
}

function outputOptionsOf({ command, flags }: ParsedLine, { env }: Io): OutputOptions {
  // `support-bundle` uses -o for a file instead of the output format.
  const { output: _file, ...others } = flags;
  const isFile = Object.values(command.settings).some(({ flag }) => flag === outputSettings.format.flag);
  return resolveSettings(outputSettings, { flags: isFile ? others : flags, env, file: null });
}

/** Prints the version or the help. */
async function answerQuestion(line: ParsedLine, out: Output): Promise<ExitCode> {
  if (line.wantsVersion) out.print(`quorate ${softwareVersion}`);
  else showHelp(line, out, await allCommands());
  return 0;
}

async function readLine(args: readonly string[]): Promise<ParsedLine> {
  const { root, commands } = await allCommands();
  return parseLine(args, root, commands);
}

const emptyRoot = defineGroup({ path: [], summary: '', examples: {} });

/**
 * Parses the command line of `node` without loading the other commands. Returns null for any other
 * command, and for help and errors, which need all commands.
 */
async function readAlone(args: readonly string[]): Promise<ParsedLine | null> {
  if (args[0] !== 'node') return null;
  const { nodeCommand } = await import('./commands/controller/node.js');
  return tryOr(() => {
    const line = parseLine(args, emptyRoot, [nodeCommand]);
    return line.wantsHelp || line.wantsVersion ? null : line;
  }, null);
}

async function runCommand(line: ParsedLine, out: Output, args: readonly string[]): Promise<ExitCode> {
  const { command, flags, words } = line;
  if (command.execute === undefined) return refuseGroup(line, out, await allCommands());
  const { env } = out.io;
  const stop = new AbortController();
  let signalled: StopSignal | undefined;
  // A daemon handles SIGHUP itself.
  const stopSignals: readonly StopSignal[] =
    command.runsUntilStopped === true ? ['SIGINT', 'SIGTERM'] : ['SIGHUP', 'SIGINT', 'SIGTERM'];
  const listeners = stopSignals.map((signal) => {
    const listener = (): void => {
      // A second signal means that the user does not want to wait for an orderly stop.
      if (signalled !== undefined) process.exit(exitOnSignal[signal]);
      signalled = signal;
      stop.abort();
    };
    process.on(signal, listener);
    return { signal, listener };
  });
  const interrupted = (): ExitCode | undefined =>
    signalled === undefined || command.runsUntilStopped === true ? undefined : exitOnSignal[signalled];
  const warnOfKept = (sentence: string): void => out.warn(sentence);
  keptFiles.on('kept', warnOfKept);
  try {
    const sources = await sourcesOf(command, flags, env, {
      knownKeys,
      choose: (rivals, name) =>
        command.changes?.(words, flags) === true
          ? chooseTarget(out, stop.signal, rivals, name)
          : Promise.resolve('file'),
    });
    for (const warning of sources.file?.warnings ?? []) out.warn(warning);
    // The output of a daemon is its log, which may be JSON.
    if (sources.ignored !== undefined && command.runsUntilStopped !== true)
      out.warn(`ignoring ${sources.ignored.join(', ')}: probably meant for another NATS server`);
    const target = asksControllers(command) ? targetOf(sources) : null;
    // A controller prints only its log.
    if (command.path[0] !== 'node') {
      const [{ aimOf }, { commands }] = await Promise.all([import('./config/aim.js'), allCommands()]);
      const { warning, ...aim } = await aimOf(command, sources, commands);
      out.aim = aim;
      if (warning !== undefined) out.warn(warning);
    }
    const working = command.execute({ out, env, signal: stop.signal, args, target }, sources, words);
    const code =
      command.runsUntilStopped === true ? await working : await Promise.race([working, tooSlowToStop(stop.signal)]);
    return interrupted() ?? code ?? 0;
  } catch (error) {
    const code = interrupted();
    if (code !== undefined) return code;
    if (env['POD_NAME'] === undefined) throw error;
    throw (await import('../deploy/pod-errors.js')).withPodRemedy(error, env, command.path[0] === 'node');
  } finally {
    keptFiles.off('kept', warnOfKept);
    for (const { signal, listener } of listeners) process.off(signal, listener);
  }
}

/** Gives a command a short time after a signal to print a last message, then stops waiting for it. */
async function tooSlowToStop(signal: AbortSignal): Promise<undefined> {
  await aborted(signal);
  await sleep(stopGraceMs);
}

function exitCodeOf(error: unknown): ExitCode {
  const { code } = toQuorateError(error);
  return code === 'usage' || code === 'invalid-config' ? 2 : 1;
}

function showHelp({ command, words }: ParsedLine, out: Output, { root, commands }: Tree): void {
  const shown = command.path[0] === 'help' ? findCommand(words, root, commands).command : command;
  const bold = (text: string): string => out.style('bold', text);
  out.print(
    renderHelp(shown, commands, { width: Math.min(helpWidthMax, out.columns ?? helpWidthMax), bold }).trimEnd(),
  );
}

/** `quorate` alone shows help; a group without a command is an error. */
function refuseGroup(line: ParsedLine, out: Output, tree: Tree): ExitCode {
  if (line.command === tree.root) {
    showHelp(line, out, tree);
    return 0;
  }
  const names = tree.commands
    .filter((each) => each.path.length > 1 && each.path[0] === line.command.path[0])
    .map((each) => each.path.at(-1));
  throw usageError(
    `\`quorate ${line.command.path.join(' ')}\` needs a command`,
    `Its commands are ${names.join(', ')}.`,
  );
}

async function printCompletions(words: readonly string[], io: Io, tree: Tree): Promise<ExitCode> {
  const found = completeWords(words, tree.root, tree.commands);
  const answer = found.type === 'question' ? await askFor(found.question, io, tree) : found;
  const names = answer.type === 'words' ? answer.words : [];
  io.stdout.write(names.map((each) => `${each}\n`).join(''));
  return 0;
}

/** Looks up shell completions in the contexts or the cluster, using the settings of the command that is being typed. */
async function askFor(question: Question, io: Io, { root, commands }: Tree): Promise<Completion> {
  try {
    const { completeByAsking } = await import('./help/complete-values.js');
    const { flags, words } = parseLine(question.words, root, commands);
    return await completeByAsking(question, await sourcesOf(question.command, flags, io.env, { knownKeys }), words, io);
  } catch {
    // The words typed so far are invalid, or the config file is broken. The command will report that; completion stays silent.
    return { type: 'words', words: [] };
  }
}
