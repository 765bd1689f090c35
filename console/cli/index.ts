/**
 * Entry point of the command line: finds the command, resolves its settings, runs it, and turns the outcome into an exit code.
 * The commands themselves are in commands/.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { keptFiles } from '../../messaging/files/keep-aside.js';
import { QuorateError, toQuorateError, type WireError } from '../../messaging/wire/errors.js';
import { aborted, type ExitCode, usageError } from '../terminal/context.js';
import { awaitExitDelays } from '../terminal/exit-delay.js';
import { type Io, Output, type OutputOptions } from '../terminal/output.js';
import { exitAfterFlush, outputFailure, processIo } from '../terminal/process-streams.js';
import { catalogue, type Entry } from './catalogue.js';
import { loaders, root as rootCommand } from './commands/table.js';
import { aimOf } from './config/aim.js';
import { outputSettings } from './config/common.js';
import { variablesAdviceOf } from './config/nats-tools.js';
import { resolveSettings, type Sources } from './config/resolve.js';
import { asksControllers, sourcesOf } from './config/sources.js';
import { chooseTarget, targetOf } from './config/target.js';
import { type Completion, completeWords, type Question } from './description/completion.js';
import { configKeysOf } from './description/described.js';
import { type ParsedLine, parseLine } from './description/parse.js';
import type { Command } from './framework/command.js';
import { answerTo, completionText, isQuestion } from './questions.js';

const stopGraceMs = 300;
const exitOnSignal = { SIGHUP: 129, SIGINT: 130, SIGTERM: 143 } as const;
type StopSignal = keyof typeof exitOnSignal;
const { root, commands } = catalogue;
const knownKeys = () => configKeysOf(commands);

export async function main(args: readonly string[]): Promise<void> {
  const io = processIo();
  await exitAfterFlush(io, await runCli(args, io));
}

/** Until the settings are resolved, the format of errors is taken from the raw arguments. */
const firstOutput = (args: readonly string[], io: Io): Output =>
  new Output(io, { json: args.includes('--json'), quiet: false, noColor: (io.env['NO_COLOR'] ?? '') !== '' });

export function reportFailure(error: WireError, args: readonly string[], io: Io): void {
  firstOutput(args, io).error(QuorateError.fromWire(error));
}

/** Runs a command line, and returns its exit code. Never throws: errors are printed to stderr. */
export async function runCli(args: readonly string[], io: Io): Promise<ExitCode> {
  if (args[0] === '__complete') return printCompletions(args.slice(1), io);
  let out = firstOutput(args, io);
  let isDaemon = false;
  try {
    const line = parseLine(args, root, commands);
    let code: ExitCode = 0;
    if (isQuestion(line)) answerTo(line)(out);
    else {
      out = new Output(io, outputOptionsOf(line, io));
      isDaemon = line.command.runsUntilStopped === true;
      code = await runCommand(line, out, args);
    }
    out.release();
    // A daemon prints only its log, and a failure to write the log must not affect the exit code.
    const failure = isDaemon || code > 128 ? null : await outputFailure(io);
    if (failure === null) return code;
    out.error(failure);
    return code === 0 ? 1 : code;
  } catch (error) {
    out.error(error);
    if (!isDaemon) await io.flush?.();
    return exitCodeOf(error);
  } finally {
    out.end();
  }
}

function outputOptionsOf({ command, flags }: ParsedLine, { env }: Io): OutputOptions {
  // `support-bundle` uses -o for a file instead of the output format.
  const { output: _file, ...others } = flags;
  const isFile = Object.values(command.settings).some(({ flag }) => flag === outputSettings.format.flag);
  return resolveSettings(outputSettings, { flags: isFile ? others : flags, env, file: null });
}

/** Loads the file of this command alone. The root has no file. */
async function load({ path, loader }: Entry): Promise<Command> {
  const loaded = await loaders[loader]?.(() => catalogue);
  return loaded?.find((each) => each.path.join() === path.join()) ?? rootCommand;
}

async function runCommand(line: ParsedLine<Entry>, out: Output, args: readonly string[]): Promise<ExitCode> {
  const { flags, words } = line;
  const command = await load(line.command);
  if (command.execute === undefined) return refuseGroup(line, out);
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
      stop.abort(new DOMException('This operation was aborted', { name: 'AbortError', cause: signal }));
    };
    process.on(signal, listener);
    return { signal, listener };
  });
  const interrupted = (): ExitCode | undefined =>
    signalled === undefined || command.runsUntilStopped === true ? undefined : exitOnSignal[signalled];
  const warnOfKept = (sentence: string): void => out.warn(sentence);
  keptFiles.on('kept', warnOfKept);
  let sources: Sources | undefined;
  try {
    const isChange = command.changes?.(words, flags) === true;
    sources = await sourcesOf(command, flags, env, {
      knownKeys,
      choose: (rivals, name) => (isChange ? chooseTarget(out, stop.signal, rivals, name) : Promise.resolve('file')),
    });
    for (const warning of sources.file?.warnings ?? []) out.warn(warning);
    const target = asksControllers(command) ? targetOf(sources) : null;
    // A controller prints only its log.
    if (command.path[0] !== 'node') {
      const { warning, ...aim } = await aimOf(command, sources, commands, isChange);
      out.aim = aim;
      if (warning !== undefined) out.warn(warning);
    }
    const variablesAdvice = variablesAdviceOf(sources);
    const working = command.execute({ out, env, signal: stop.signal, args, target, variablesAdvice }, sources, words);
    const code =
      command.runsUntilStopped === true ? await working : await Promise.race([working, tooSlowToStop(stop.signal)]);
    return interrupted() ?? code ?? 0;
  } catch (thrown) {
    const code = interrupted();
    if (code !== undefined) return code;
    const error = sources?.fallback?.size
      ? (await import('./config/variable-errors.js')).withVariablesNamed(thrown, sources)
      : thrown;
    if (env['POD_NAME'] === undefined) throw error;
    throw (await import('../deploy/kubernetes/pod-errors.js')).withPodRemedy(error, env, command.path[0] === 'node');
  } finally {
    keptFiles.off('kept', warnOfKept);
    for (const { signal, listener } of listeners) process.off(signal, listener);
  }
}

/** Gives a command a short time after a signal to print a last message, then stops waiting for it. */
async function tooSlowToStop(signal: AbortSignal): Promise<undefined> {
  await aborted(signal);
  await sleep(stopGraceMs);
  await awaitExitDelays();
}

function exitCodeOf(error: unknown): ExitCode {
  const { code } = toQuorateError(error);
  return code === 'usage' || code === 'invalid-config' ? 2 : 1;
}

/** `quorate` alone shows help; a group without a command is an error. */
function refuseGroup(line: ParsedLine, out: Output): ExitCode {
  if (line.command === root) {
    answerTo(line)(out);
    return 0;
  }
  const names = commands
    .filter((each) => each.path.length > 1 && each.path[0] === line.command.path[0])
    .map((each) => each.path.at(-1));
  throw usageError(
    `\`quorate ${line.command.path.join(' ')}\` needs a command`,
    `Its commands are ${names.join(', ')}.`,
  );
}

async function printCompletions(words: readonly string[], io: Io): Promise<ExitCode> {
  const found = completeWords(words, root, commands);
  const answer = found.type === 'question' ? await askFor(found.question, io) : found;
  const inShell = (found.type === 'question' && found.inShell) || String;
  io.stdout.write(completionText(answer.type === 'words' ? answer.words.map((word) => inShell(word)) : []));
  return 0;
}

/** Looks up shell completions in the contexts or the cluster, using the settings of the command that is being typed. */
async function askFor(question: Question, io: Io): Promise<Completion> {
  try {
    const { completeByAsking } = await import('./framework/complete-values.js');
    const { command, flags, words } = parseLine(question.words, root, commands);
    return await completeByAsking(
      question,
      await sourcesOf(await load(command), flags, io.env, { knownKeys }),
      words,
      io,
    );
  } catch {
    // The words typed so far are invalid, or the config file is broken. The command will report that; completion stays silent.
    return { type: 'words', words: [] };
  }
}
