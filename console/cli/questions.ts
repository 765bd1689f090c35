/** Answers the command lines that only ask about the program: its version, its help, and the completion of a word. */
import { tryOr } from '../../messaging/util/try-or.js';
import { softwareVersion } from '../../messaging/version.js';
import type { WireError } from '../../messaging/wire/errors.js';
import { type Io, PlainOutput } from '../terminal/plain-output.js';
import { exitAfterFlush, outputFailure, processIo } from '../terminal/process-streams.js';
import { catalogue } from './catalogue.js';
import { completeWords } from './description/completion.js';
import { renderHelp } from './description/help.js';
import { findCommand, type ParsedLine, parseLine } from './description/parse.js';

/** Maximum line width of the help, because longer lines are hard to read. */
const helpWidthMax = 100;
const { root, commands } = catalogue;

export const isQuestion = ({ wantsVersion, wantsHelp, command }: ParsedLine): boolean =>
  wantsVersion || wantsHelp || command.path[0] === 'help';

/** Returns the function that prints the version or the help. @throws QuorateError `usage` */
export function answerTo({ wantsVersion, command, words }: ParsedLine): (out: PlainOutput) => void {
  if (wantsVersion) return (out) => out.print(`quorate ${softwareVersion}`);
  const shown = command.path[0] === 'help' ? findCommand(words, root, commands).command : command;
  return (out) => {
    const width = Math.min(helpWidthMax, out.columns ?? helpWidthMax);
    out.print(renderHelp(shown, commands, { width, bold: (text) => out.style('bold', text) }).trimEnd());
  };
}

export const completionText = (words: readonly string[]): string => words.map((each) => `${each}\n`).join('');

/** Undefined for any other command line, and for a completion that needs the cluster. @throws QuorateError `usage` */
function answerOf(args: readonly string[]): ((out: PlainOutput) => void) | undefined {
  if (args[0] === '__complete') {
    const found = completeWords(args.slice(1), root, commands);
    return found.type === 'words' ? ({ io }) => void io.stdout.write(completionText(found.words)) : undefined;
  }
  const line = parseLine(args, root, commands);
  return isQuestion(line) ? answerTo(line) : undefined;
}

/**
 * Prints the answer and exits. Returns if the whole program is needed, which also reports a mistake.
 * @param report prints why the answer could not be written
 */
export async function answerAndExit(
  args: readonly string[],
  report: (failure: WireError, io: Io) => Promise<void>,
): Promise<void> {
  const answer = tryOr(() => answerOf(args), undefined);
  if (answer === undefined) return;
  const io = processIo();
  answer(new PlainOutput(io, (io.env['NO_COLOR'] ?? '') !== ''));
  const failure = args[0] === '__complete' ? null : await outputFailure(io);
  if (failure !== null) await report(failure.toWire(), io);
  await exitAfterFlush(io, failure === null ? 0 : 1);
}
