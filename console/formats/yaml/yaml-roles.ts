/** Finds roles that YAML reads as a comment, because they begin with `#` and have no quotes. */
import { isNode, isScalar, isSeq, type Pair } from 'yaml';

const listOfRoles = /Roles$/;
/** Matches quoted strings and comments. Strings are matched so that a `#` within them is not mistaken for a comment. */
const textsAndComments = /"(?:[^"\\]|\\.)*"|'[^']*'|(?<=\s)#.*/g;
/**
 * Matches a comment that consists only of roles. It does not match a real comment, which has a space after its `#` or
 * contains other words, or a commented-out key, which ends with a colon.
 */
const onlyRoles = /^(#@?[\p{L}\w][\p{L}\w.:-]*(?<!:))(?:[ \t,]+["']?[#@][\p{L}\w.:-]+["']?)*[ \t,\]]*(?:#\s.*)?$/u;
/** The rest of a line, and the lines after it that are empty or comments. */
const trailingLines = /.*(?:\n[ \t]*(?:#.*)?$)*/my;

/**
 * Finds the first role that is in a comment at a position where an item of this list could be. Returns the role and its
 * offset in `text`.
 */
export function roleInComment(
  { key, value }: Pair,
  text: string,
): { readonly role: string; readonly offset: number } | undefined {
  if (!isScalar(key) || !listOfRoles.test(String(key.value))) return undefined;
  const [keyStart = 0, keyEnd = 0] = key.range ?? [];
  const valueEnd = (isNode(value) ? value.range?.[1] : undefined) ?? keyEnd;
  const lineStartOf = (offset: number): number => text.lastIndexOf('\n', offset - 1) + 1;
  const isInBrackets = isSeq(value) && value.flow === true;
  const isClosed = isInBrackets || (isScalar(value) && value.source !== '');
  // The range of a list without brackets ends after its last line break, so start one character earlier.
  trailingLines.lastIndex = valueEnd - 1;
  const end = isClosed ? valueEnd : valueEnd - 1 + (trailingLines.exec(text)?.[0].length ?? 0);
  for (const { 0: found, index } of text.slice(keyEnd, end).matchAll(textsAndComments)) {
    const role = onlyRoles.exec(found)?.[1];
    if (role === undefined) continue;
    const offset = keyEnd + index;
    if ((isSeq(value) ? value.items : [value]).some((item) => isInBlockText(item, offset))) continue;
    const before = text.slice(lineStartOf(offset), offset);
    const isBelowKey = before.trim() === '' && before.length > keyStart - lineStartOf(keyStart);
    if (isInBrackets || isBelowKey || /[:-]$/.test(before.trimEnd())) return { role, offset };
  }
  return undefined;
}

/** Within a text that begins with `|` or `>`, a `#` begins no comment. */
function isInBlockText(node: unknown, offset: number): boolean {
  if (!isScalar(node) || node.type?.startsWith('BLOCK') !== true) return false;
  const [start = 0, end = 0] = node.range ?? [];
  return start < offset && offset < end;
}
