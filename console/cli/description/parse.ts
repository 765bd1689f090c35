/** Parses the command line into a command, flags and words. Unknown words and flags are refused, never guessed. */

import { Parser } from 'yargs/helpers';
import { didYouMean, nearest } from '../../formats/suggest.js';
import { usageError } from '../../terminal/context.js';
import { commandLine, type Described, type SettingText } from './described.js';
import { allSettings, childrenOf } from './help.js';
import { negationRemedy, type Switch, withPlainBooleans } from './switches.js';

export interface ParsedLine<C extends Described = Described> {
  readonly command: C;
  /** Values by flag name: a string, a list of strings, or a boolean. */
  readonly flags: Readonly<Record<string, unknown>>;
  /** The words after the command's own words. */
  readonly words: readonly string[];
  readonly wantsHelp: boolean;
  readonly wantsVersion: boolean;
}

const secretFlags: ReadonlySet<string> = new Set(['password', 'pass', 'token', 'seed']);
const questions: readonly Switch[] = [{ flag: 'help', alias: 'h' }, { flag: 'version' }];

/** Other words for commands. They are accepted wherever the command's own word is. */
const synonyms: ReadonlyMap<string, string> = new Map([
  ['backup', 'snapshot'],
  ['enroll', 'enrol'],
  ['ls', 'list'],
]);
/** Commands that print a list, and therefore also accept a following `list`. */
const lists: ReadonlySet<string> = new Set(['members', 'routers']);

function switchesOf(settings: readonly SettingText[]): readonly Switch[] {
  return [...settings.filter((each) => each.placeholder === undefined), ...questions];
}

/** One setting for each flag. A flag may be a switch in one command and take a value in another, so the first named one wins. */
function settingsFor(args: readonly string[], commands: readonly Described[]): readonly SettingText[] {
  const placeOf = ({ path: [word = ''] }: Described): number =>
    args.includes(word) ? args.indexOf(word) : args.length;
  const all = commands.toSorted((one, other) => placeOf(other) - placeOf(one)).flatMap(allSettings);
  const known = new Map<string, SettingText>();
  for (const each of all)
    if (each.flag !== undefined) known.set(each.flag, { ...each, alias: each.alias ?? known.get(each.flag)?.alias });
  return [...known.values()];
}

/**
 * Splits the command line into words and flags. Flags may come before the command, so this step accepts the flags of
 * all commands. A repeated flag becomes a list. `parseLine` then rejects flags that the command does not have, and
 * repeated flags that are not repeatable.
 */
export function splitLine(args: readonly string[], commands: readonly Described[]) {
  const settings = settingsFor(args, commands);
  const flagsOf = (wanted: (each: SettingText) => boolean): string[] =>
    settings.filter(wanted).map((each) => each.flag ?? '');
  const valued = flagsOf((each) => each.placeholder !== undefined);
  return Parser.detailed(withDashValues(args, valued), {
    string: valued,
    boolean: [...flagsOf((each) => each.placeholder === undefined), 'help', 'version'],
    alias: {
      help: ['h'],
      ...Object.fromEntries(
        settings.filter((each) => each.alias !== undefined).map((each) => [each.flag, [each.alias]]),
      ),
    },
    configuration: {
      'boolean-negation': false,
      'camel-case-expansion': false,
      'dot-notation': false,
      'greedy-arrays': false,
      'parse-numbers': false,
      'parse-positional-numbers': false,
      'strip-aliased': true,
    },
  });
}

/** Rewrites `--file -` as `--file=-`, because the parser takes a lone dash for a value only after a short flag. */
function withDashValues(args: readonly string[], valued: readonly string[]): string[] {
  const end = args.includes('--') ? args.indexOf('--') : args.length;
  const takesDash = (place: number): boolean =>
    place < end && args[place + 1] === '-' && valued.some((flag) => args[place] === `--${flag}`);
  return args.flatMap((word, place) => (takesDash(place - 1) ? [] : takesDash(place) ? `${word}=-` : word));
}

export function parseLine<C extends Described>(
  args: readonly string[],
  root: C,
  commands: readonly C[],
): ParsedLine<C> {
  const { argv, error } = splitLine(withPlainBooleans(args, switchesOf(settingsFor(args, commands))), commands);
  if (error !== null) throw usageError(error.message, '`quorate --help` lists the commands.');
  const { _: words, help, version, ...given } = argv;
  const { command, rest } = findCommand(words.map(String), root, commands);
  const wantsHelp = help === true;
  if (!wantsHelp) refuseUnknownFlags(given, command);
  return { command, flags: given, words: rest, wantsHelp, wantsVersion: version === true };
}

/** Finds the longest path of words that names a command. Below a group, an unknown word is an error. */
export function findCommand<C extends Described>(
  words: readonly string[],
  root: C,
  commands: readonly C[],
): { command: C; rest: readonly string[] } {
  let command = root;
  let rest = words;
  for (;;) {
    const children = childrenOf(command, commands);
    const [word] = rest;
    if (word === undefined || children.length === 0) return { command, rest };
    if (listsItself(command, word)) return { command, rest: rest.slice(1) };
    const child = children.find((each) => isCalled(each, word));
    if (child === undefined) {
      const names = children.map((each) => each.path.at(-1) ?? '');
      const line = commandLine(command.path);
      throw usageError(
        `\`${line}\` has no command "${word}"`,
        homeOf(word, command, commands) ??
          didYouMean(word, names) ??
          `Its commands are ${names.join(', ')}; see \`${line} --help\`.`,
      );
    }
    command = child;
    rest = rest.slice(1);
  }
}

export function isCalled({ path }: Described, word: string): boolean {
  return path.at(-1) === (synonyms.get(word) ?? word);
}

function listsItself({ path }: Described, word: string): boolean {
  return (synonyms.get(word) ?? word) === 'list' && lists.has(path.join(' '));
}

/**
 * Finds the full path when the group was left out, as in `quorate join`, or was confused with its singular or plural,
 * as in `quorate router list`.
 */
function homeOf(word: string, group: Described, commands: readonly Described[]): string | undefined {
  const singular = ({ path }: Described): string | undefined => path[0]?.replace(/s$/, '');
  const homes = commands
    .filter((each) => group.path.length === 0 || singular(each) === singular(group))
    .filter((each) => (each.path.length > 1 && isCalled(each, word)) || listsItself(each, word));
  if (homes.length === 0) return undefined;
  return `Did you mean ${homes.map((each) => `\`${commandLine(each.path)}\``).join(' or ')}?`;
}

function refuseUnknownFlags(given: Readonly<Record<string, unknown>>, command: Described): void {
  const taken = new Map<string, SettingText>();
  for (const each of allSettings(command)) if (each.flag !== undefined) taken.set(each.flag, each);
  const line = commandLine(command.path);
  for (const [name, value] of Object.entries(given)) {
    const setting = taken.get(name);
    const shown = `${name.length === 1 ? '-' : '--'}${name}`;
    if (setting === undefined) {
      if (secretFlags.has(name)) {
        throw usageError(
          `${shown}: a secret does not belong on a command line, where others can read it`,
          'Use --password-file, --token-file, --nkey-seed-file or --creds-file, or QUORATE_PASSWORD or QUORATE_TOKEN.',
        );
      }
      const meant = nearest(name, [...taken.keys()]);
      throw usageError(
        `\`${line}\` has no option ${shown}`,
        negationRemedy(name, switchesOf(allSettings(command))) ??
          (meant === undefined ? `\`${line} --help\` lists its options.` : `Did you mean --${meant}?`),
      );
    }
    if (setting.placeholder === undefined) continue;
    if (Array.isArray(value) && setting.repeatable !== true)
      throw usageError(`${shown} is given more than once`, 'Give it once.');
    const values: readonly unknown[] = Array.isArray(value) ? value : [value];
    if (values.some((each) => each === '' || each === undefined))
      throw usageError(`${shown} needs a value`, `Give it as ${shown} ${setting.placeholder}.`);
  }
}
