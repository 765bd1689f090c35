/**
 * Finds the commands in a remedy, a finding or a hint. A command stands in backticks, or it is bare: then it begins a
 * line, or follows a colon, a bracket or a gap, and ends with its clause. Quotes follow the rules of a shell, so a name
 * may contain anything.
 */

export interface SuggestedCommand {
  /** Offsets in the text, without the backticks. */
  readonly start: number;
  readonly end: number;
  /** As they are written, with their quotes. */
  readonly words: readonly string[];
}

/** The programs of the commands that Quorate suggests. Other text in backticks is a name or a value. */
const program = String.raw`(?:[A-Z_]+=(?:'[^']*'|[^\s'])+ )*(?:quorate|ssh|scp|sudo|systemctl|journalctl|kubectl|docker) `;
const style = String.raw`\u001b\[\d+m`;
const beginning = new RegExp(String.raw`(?<=^|[\x60(]|[:→ ] |\bwith |${style})(?=${program})`, 'gm');

const quoted = String.raw`\$'(?:[^'\\\n]|\\.)*'|'[^'\n]*'|\\.`;
const wordInBackticks = new RegExp(String.raw`(?:${quoted}|[^\s'\x60\u001b])+`, 'y');
const bareWord = new RegExp(String.raw`(?:${quoted}|[^\s'\x60\u001b;()])+`, 'y');
/** A full stop or a comma, but neither an ellipsis nor a relative path. */
const endOfClause = /(?<=[^./])[.,]$/;

export function suggestedCommands(text: string): readonly SuggestedCommand[] {
  const found: SuggestedCommand[] = [];
  for (const { index: start } of text.matchAll(beginning)) {
    if (start < (found.at(-1)?.end ?? 0)) continue;
    const words = wordsAt(text, start);
    found.push({ start, end: start + words.join(' ').length, words });
  }
  return found;
}

/** The commands of the palette, with at most two operands. Prose may follow a command, and is then among its words. */
export function paletteCommandsIn(text: string, prefix = ':'): readonly SuggestedCommand[] {
  const key = prefix.replaceAll(/\W/g, '\\$&');
  const pattern = new RegExp(String.raw`(?<=^|[\s\x60(])${key}[a-z]+(?: [^\s\x60(),;:]*[^\s\x60(),;:.]){0,2}`, 'g');
  return [...text.matchAll(pattern)].map(({ 0: line, index }) => ({
    start: index,
    end: index + line.length,
    words: line.slice(prefix.length).split(' '),
  }));
}

function wordsAt(text: string, start: number): readonly string[] {
  const isBare = text[start - 1] !== '`';
  const pattern = isBare ? bareWord : wordInBackticks;
  const words: string[] = [];
  for (pattern.lastIndex = start; ; pattern.lastIndex += 1) {
    const [word] = pattern.exec(text) ?? [];
    if (word === undefined) return words;
    if (isBare && endOfClause.test(word)) return [...words, word.slice(0, -1)];
    words.push(word);
    if (text[pattern.lastIndex] !== ' ') return words;
  }
}
