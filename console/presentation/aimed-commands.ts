/**
 * Prepares the commands in a remedy, a finding or a hint for pasting: each acts on the cluster that is shown, and stays
 * whole. Controllers write most remedies, and cannot know by which context or flags the reader has reached them.
 * Entity data, exports, logs and JSON never pass through here.
 */
import { paletteCommandsIn, type SuggestedCommand, suggestedCommands } from './suggested-commands.js';
import { cells, clean, graphemes, wrap } from './text.js';

/** An entry of the table of commands. */
export interface KnownCommand {
  readonly path: readonly string[];
  /** The flags with which it connects as an operator. None if it acts on a directory, a key folder or a host. */
  readonly connectionFlags: readonly string[];
  /** On a deployed host, it connects with the settings of that host. */
  readonly readsHostConfig: boolean;
}

/** What a command line needs to reach one cluster. Everything is quoted for a shell, and nothing is secret. */
export interface Selection {
  /** Such as `--context prod`. */
  readonly options: readonly string[];
  /** Precedes the command if the options cannot express the choice, such as `NATS_CONTEXT=prod`. */
  readonly variable?: string | undefined;
}

export interface Aim extends Selection {
  readonly commands: readonly KnownCommand[];
}

/** With one of these, a command has a target of its own, or needs none. */
const targetFlags: ReadonlySet<string> = new Set(['data-dir', 'context', 'config', 'nats', 'help']);

const flagOf = (option: string): string => /^--([\w-]+)/.exec(option)?.[1] ?? '';

/** Adds the target to each command that would otherwise choose its own. A second pass changes nothing. */
export function aimedText(text: string, aim: Aim | undefined): string {
  if (aim === undefined) return text;
  return suggestedCommands(text).reduceRight((rest, command) => {
    const after = rest.slice(command.end);
    return rest.slice(0, command.start) + aimedWords(command, after, aim).join(' ') + after;
  }, text);
}

/**
 * As in "run `quorate check nats` on its host". The text is read because a remedy is one string, in the answers of
 * controllers and in the stored records of operations. A field could therefore not replace this function.
 */
export const isForAnotherHost = (textAfterCommand: string): boolean => textAfterCommand.startsWith('` on ');

function aimedWords({ words }: SuggestedCommand, after: string, aim: Aim): readonly string[] {
  const known = aim.commands
    .filter(({ path }) => ['quorate', ...path].every((word, at) => words[at] === word))
    .sort((a, b) => b.path.length - a.path.length)[0];
  if (known === undefined || known.connectionFlags.length === 0) return words;
  if (known.readsHostConfig && isForAnotherHost(after)) return words;
  const optionsEnd = [...words, '--'].findIndex((word) => /^(?:--|[|<>]|&&)$/.test(word));
  const own = words.slice(0, optionsEnd);
  const isOurs = (word: string, at: number): boolean =>
    aim.options.includes(word) || aim.options.includes(`${word} ${own[at + 1]}`);
  if (own.some((word, at) => targetFlags.has(flagOf(word)) && !isOurs(word, at))) return words;
  const given = own.map(flagOf);
  const added = aim.options.filter(
    (option) => known.connectionFlags.includes(flagOf(option)) && !given.includes(flagOf(option)),
  );
  return [...(aim.variable === undefined ? [] : [aim.variable]), ...own, ...added, ...words.slice(optionsEnd)];
}

/** Wraps advice for a shell. A command that is too long gets one line of its own, which the terminal wraps. */
export function shellLines(text: string, width: number): readonly string[] {
  return adviceLines(text, width, (words) => [words.join(' ')]);
}

/** Wraps advice for the console, where no line may exceed the width. A backslash continues a command. */
export function consoleLines(text: string, width: number): readonly string[] {
  return adviceLines(text, width, (words) => continuedLines(words, width));
}

type LayOut = (words: readonly string[]) => readonly string[];

function adviceLines(given: string, width: number, layOutLong: LayOut): readonly string[] {
  const text = clean(given);
  const ofShell = suggestedCommands(text);
  // A command of the palette cannot be continued with a backslash, so it counts as one word.
  const ofPalette = paletteCommandsIn(text)
    .filter(({ start, end }) => ofShell.every((other) => end <= other.start || start >= other.end))
    .map((command) => ({ ...command, words: [text.slice(command.start, command.end)] }));
  const commands = [...ofShell, ...ofPalette].sort((a, b) => a.start - b.start);
  if (commands.length === 0 || width <= 0) return wrap(text, width);
  const lines: string[] = [];
  let hasRoom = false;
  for (const words of unitsOf(text, commands)) {
    const unit = words.join(' ');
    const joined = `${lines.at(-1)} ${unit}`;
    if (hasRoom && cells(joined) <= width) lines[lines.length - 1] = joined;
    else if (unit !== '') {
      const isLongCommand = words.length > 1 && cells(unit) > width;
      lines.push(...(isLongCommand ? layOutLong(words) : wrap(unit, width)));
      hasRoom = !isLongCommand;
    }
  }
  return lines;
}

/** Splits the text where a line may end. A unit is one word, or the words of a command with its punctuation. */
function unitsOf(text: string, commands: readonly SuggestedCommand[]): readonly (readonly string[])[] {
  let unit = [''];
  const units = [unit];
  const addProse = (prose: string): void => {
    const [attached = '', ...words] = prose.split(' ');
    unit.push(`${unit.pop()}${attached}`);
    for (const word of words) {
      unit = [word];
      units.push(unit);
    }
  };
  let from = 0;
  for (const { start, end, words } of commands) {
    addProse(text.slice(from, start));
    unit.push(`${unit.pop()}${words[0]}`, ...words.slice(1));
    from = end;
  }
  addProse(text.slice(from));
  return units;
}

const continuation = ' \\';

function continuedLines(words: readonly string[], width: number): readonly string[] {
  const room = width - continuation.length;
  const lines: string[] = [];
  let line = '';
  for (const word of words) {
    if (line !== '' && cells(`${line} ${word}`) <= room) {
      line += ` ${word}`;
      continue;
    }
    if (line !== '') lines.push(line + continuation);
    const pieces = cells(word) <= room ? [word] : piecesOf(word, room);
    lines.push(...pieces.slice(0, -1));
    line = pieces.at(-1) ?? '';
  }
  return [...lines, line];
}

/**
 * Breaks a word that is longer than a line, such as a path. After a plain backslash, the indentation of the next line
 * would split the word in two. The break is therefore inside an empty `$( )`, which a shell replaces with nothing.
 */
function piecesOf(word: string, room: number): readonly string[] {
  const pieces: string[] = [];
  let piece = '';
  for (const part of word.match(/\$?'[^']*'|\\.|./gu) ?? []) {
    const [opening = ''] = /^\$?'/.exec(part) ?? [];
    const closing = opening === '' ? '' : "'";
    let isOpen = false;
    for (const character of charactersOf(part, opening)) {
      if (piece !== '' && cells(`${piece}${opening}${character}${closing}$(`) > room) {
        pieces.push(`${piece}${isOpen ? closing : ''}$(\\`);
        piece = ')';
        isOpen = false;
      }
      piece += isOpen ? character : opening + character;
      isOpen = true;
    }
    if (isOpen) piece += closing;
  }
  return [...pieces, piece];
}

/** The characters inside the quotes. An escape sequence counts as one. */
function charactersOf(part: string, opening: string): readonly string[] {
  if (opening === '') return [part];
  const inside = part.slice(opening.length, -1);
  return opening === "'" ? graphemes(inside) : (inside.match(/\\\d{3}|./gu) ?? []);
}
