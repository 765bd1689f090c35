/**
 * Hides text from private files in the reason of a rejection, which every operator can read. Programs quote the line that they
 * cannot parse, and that line may contain a password. Pure.
 */

export interface KnownTexts {
  /** Text that every user of the site, or every operator, can read anyway. */
  readonly open: string;
  readonly hidden: string;
}

/** Shorter words occur in almost any message, and reveal next to nothing. */
const lengthMin = 4;
/** A longer word may be cut, or joined to other text, so it is compared in pieces of this length. */
const pieceLength = 8;
const word = /[\p{L}\p{N}]{4,}/gu;
const edges = /^(["'`([<]*)(.*?)(["'`)\]>,.:;]*)$/su;

const piecesOf = (text: string, length: number): readonly string[] =>
  Array.from({ length: Math.max(0, text.length - length + 1) }, (_, at) => text.slice(at, at + length));

export function withoutPrivateText(said: string, { open, hidden }: KnownTexts): string {
  if (hidden === '') return said;
  const isPrivate = (piece: string): boolean => hidden.includes(piece) && !open.includes(piece);
  const [openWords, hiddenWords] = [new Set(open.match(word)), new Set(hidden.match(word))];
  // A short word in lower case may be part of the message, unless it is joined to private text.
  const isPrivateWord = (each: string, isJoined: boolean): boolean => {
    if (openWords.has(each)) return false;
    if (each.length >= pieceLength) return piecesOf(each, pieceLength).some(isPrivate);
    return hiddenWords.has(each) || ((isJoined || !/^\p{Ll}+$/u.test(each)) && isPrivate(each));
  };
  // A password may contain punctuation, so everything between two harmless words is hidden as a whole.
  const shown = (part: string): string => {
    const [, before, core = '', after] = edges.exec(part) ?? [];
    const isSecret = (core.match(word) ?? []).length > 0 || piecesOf(core, lengthMin).some(isPrivate);
    return isSecret ? `${before}[hidden]${after}` : part;
  };
  const filtered = (chunk: string, isJoined: boolean): string => {
    let [result, done] = ['', 0];
    for (const { 0: each, index } of chunk.matchAll(word)) {
      if (isPrivateWord(each, isJoined)) continue;
      result += shown(chunk.slice(done, index)) + each;
      done = index + each.length;
    }
    return result + shown(chunk.slice(done));
  };
  return said.replaceAll(/\S+/g, (chunk) => (filtered(chunk, false) === chunk ? chunk : filtered(chunk, true)));
}
