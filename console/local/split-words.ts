/** Splits a typed command into its words, with the quoting rules of a shell. Only a leading `~/` is expanded. */
import { QuorateError } from '../../messaging/wire/errors.js';

const partPattern = /'([^']*)'|"((?:[^"\\]|\\.)*)"|\\(.)|[^\s'"\\|&;<>`]/gu;
const wordPattern = new RegExp(`(?:${partPattern.source})+`, 'gu');

/** @throws QuorateError `usage` for an open quote, and for operators that only a shell knows. */
export function splitWords(line: string, home: string): string[] {
  const [stray] = line.replace(wordPattern, '').trim();
  if (stray !== undefined && `'"\\`.includes(stray))
    throw new QuorateError('usage', `the command has an unmatched ${stray}`, 'Put the whole word in quotes.');
  if (stray !== undefined)
    throw new QuorateError('usage', `${stray} needs a shell, and none is used`, 'If it is part of a name, quote it.');
  return (line.match(wordPattern) ?? []).map((word) =>
    word.startsWith('~/') ? home + unquoted(word.slice(1)) : unquoted(word),
  );
}

function unquoted(word: string): string {
  return word.replace(
    partPattern,
    (plain, single?: string, double?: string, escaped?: string) =>
      single ?? double?.replace(/\\(["\\$`])/gu, '$1') ?? escaped ?? plain,
  );
}
