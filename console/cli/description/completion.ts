/**
 * Shell completion. The shell calls `quorate __complete WORDS...`, and the answer is derived from the command
 * definitions.
 */

import type { ArgumentText, Asked, Described, SettingText } from './described.js';
import { allSettings, childrenOf } from './help.js';
import { isCalled, splitLine } from './parse.js';

export const shells = ['bash', 'zsh', 'fish'] as const;

/** Answer that tells the shell to complete file names. */
export const filesMark = ':files';
const directoriesMark = ':directories';

export const scripts: Readonly<Record<(typeof shells)[number], string>> = {
  bash: `# bash completion for quorate
_quorate() {
  local answer
  answer=$(quorate __complete "\${COMP_WORDS[@]:1:COMP_CWORD}" 2>/dev/null)
  case $answer in
    ${filesMark}) compopt -o default; COMPREPLY=() ;;
    ${directoriesMark}) compopt -o dirnames -o nospace; COMPREPLY=() ;;
    '') COMPREPLY=() ;;
    *) mapfile -t COMPREPLY <<< "$answer" ;; # not compgen -W, which expands the words
  esac
}
complete -F _quorate quorate`,
  zsh: `#compdef quorate
# zsh completion for quorate
_quorate() {
  local answer
  answer=$(quorate __complete "\${(@)words[2,CURRENT]}" 2>/dev/null)
  case $answer in
    ${filesMark}) compset -P 1 '--*='; _files ;;
    ${directoriesMark}) compset -P 1 '--*='; _files -/ ;;
    *) compadd -- \${(f)answer} ;;
  esac
}
# In a folder of $fpath this file is the function itself, and is called for the first completion; sourced, it only says who completes.
if [ "$funcstack[1]" = _quorate ]; then _quorate "$@"; else compdef _quorate quorate; fi`,
  fish: `# fish completion for quorate
function __quorate_complete
  set -l words (commandline -opc) (commandline -ct)
  set -l answer (quorate __complete $words[2..-1] 2>/dev/null)
  set -l lead (string match -r -- '^--[^=]+=' (commandline -ct))
  set -l typed (string replace -r -- '^--[^=]+=' '' (commandline -ct))
  switch "$answer"
    case '${filesMark}'
      printf '%s\\n' "$lead"(__fish_complete_path "$typed")
    case '${directoriesMark}'
      printf '%s\\n' "$lead"(__fish_complete_directories "$typed")
    case '*'
      printf '%s\\n' $answer
  end
end
complete -c quorate -f -a '(__quorate_complete)'`,
};

/** A completion that needs the contexts or the running cluster. */
export interface Question {
  readonly asked: Asked;
  /** The beginning of the value, as typed so far. */
  readonly typed: string;
  readonly command: Described;
  /** The words before the value, without the option that it belongs to. */
  readonly words: readonly string[];
}

export type Completion =
  | { readonly type: 'words'; readonly words: readonly string[] }
  /** `inShell` turns an answer into the text that the shell must insert. */
  | { readonly type: 'question'; readonly question: Question; readonly inShell?: (word: string) => string };

/** Completions for the last of the words. */
export function completeWords(given: readonly string[], root: Described, commands: readonly Described[]): Completion {
  const words = rejoined(given);
  const last = words.pop() ?? '';
  const [lead = '', flag] = /^(--[^=]+)=/.exec(last) ?? [];
  const found = completeValue(
    last.slice(lead.length),
    [...words, ...(flag === undefined ? [] : [flag])],
    root,
    commands,
    flag !== undefined,
  );
  const piece = given.at(-1) ?? '';
  const keptLength = last.length - (isWordBreak(piece) ? 0 : piece.length);
  const inShell = (word: string): string =>
    word === filesMark || word === directoriesMark ? word : (lead + word).slice(keptLength);
  return found.type === 'words' ? { ...found, words: found.words.map(inShell) } : { ...found, inShell };
}

const isWordBreak = (word = ''): boolean => /^[=:]+$/.test(word);

/** bash splits `--flag=value` and `host:port` into three words, and replaces only the last of them. */
function rejoined(pieces: readonly string[]): string[] {
  const words: string[] = [];
  for (const [at, piece] of pieces.entries())
    words.push(isWordBreak(piece) || isWordBreak(pieces[at - 1]) ? (words.pop() ?? '') + piece : piece);
  return words;
}

/** @param isAttached whether `typed` follows its option after `=` */
function completeValue(
  typed: string,
  before: readonly string[],
  root: Described,
  commands: readonly Described[],
  isAttached: boolean,
): Completion {
  const { command, count } = placeOf(before, root, commands);
  const settings = allSettings(command).filter((each) => each.hidden !== true && each.flag !== undefined);
  const option = settings.find((each) => each.placeholder !== undefined && namesOf(each).includes(before.at(-1) ?? ''));
  if (option !== undefined) return valuesOf(option, { typed, command, words: before.slice(0, -1) });
  if (isAttached) return listed([], typed);
  if (typed.startsWith('-')) return listed([...settings.map((each) => `--${each.flag}`), '--help'], typed);
  const children = childrenOf(command, commands);
  if (children.length > 0)
    return listed(
      children.map((each) => each.path.at(-1) ?? ''),
      typed,
    );
  const places = Object.values(command.args);
  const place = places[count] ?? places.findLast((each) => each.repeatable === true);
  return place === undefined ? listed([], typed) : valuesOf(place, { typed, command, words: before });
}

export function listed(words: readonly string[], typed: string): Completion {
  return { type: 'words', words: words.filter((each) => each.startsWith(typed)) };
}

/** Finds the command that the words name, and counts the arguments after it. */
function placeOf(
  words: readonly string[],
  root: Described,
  commands: readonly Described[],
): { command: Described; count: number } {
  let command = root;
  let count = 0;
  for (const word of splitLine(words, commands).argv._) {
    const child = childrenOf(command, commands).find((each) => isCalled(each, String(word)));
    if (child === undefined) count += 1;
    else command = child;
  }
  return { command, count };
}

function namesOf(setting: SettingText): readonly string[] {
  return [`--${setting.flag}`, ...(setting.alias === undefined ? [] : [`-${setting.alias}`])];
}

function valuesOf({ choices, completes }: SettingText | ArgumentText, place: Omit<Question, 'asked'>): Completion {
  if (choices !== undefined) return listed(choices, place.typed);
  switch (completes) {
    case undefined:
      return listed([], place.typed);
    case 'file':
      return { type: 'words', words: [filesMark] };
    case 'directory':
      return { type: 'words', words: [directoriesMark] };
    default:
      return { type: 'question', question: { ...place, asked: completes } };
  }
}
