/** Finds and marks the matches of a search in the lines of a text screen. */
import type { Span, Spans } from '../components/line.js';

export interface MarkedText {
  readonly lines: readonly Spans[];
  /** The lines in which a match begins. */
  readonly matches: readonly number[];
}

/** Ignores case, and also matches a value that was wrapped onto the next line. */
function patternOf(search: string): RegExp {
  const literal = (character: string): string => `\\u{${character.codePointAt(0)?.toString(16)}}`;
  const words = search.trim().split(/\s+/u);
  return new RegExp(words.map((word) => [...word].map(literal).join('(?:\\n *)?')).join('\\s+'), 'giu');
}

export function markMatches(lines: readonly Spans[], search: string): MarkedText {
  const whole = lines.map((spans) => spans.map(({ text }) => text).join('')).join('\n');
  // For each character: 2 if a match begins there, 1 if one continues, and otherwise 0.
  const marks = new Uint8Array(whole.length);
  for (const { index, 0: found } of whole.matchAll(patternOf(search))) {
    marks.fill(1, index, index + found.length);
    marks[index] = 2;
  }
  const matches: number[] = [];
  let offset = 0;
  const marked = lines.map((spans, line) => {
    const start = offset;
    const pieces = spans.flatMap((span) => {
      offset += span.text.length;
      return markSpan(span, marks.subarray(offset - span.text.length, offset));
    });
    if (marks.subarray(start, offset).includes(2)) matches.push(line);
    offset += 1;
    return pieces;
  });
  return { lines: marked, matches };
}

function markSpan(span: Span, marks: Uint8Array): Spans {
  if (span.text.trim() === '' || marks.every((mark) => mark === 0)) return [span];
  return Array.from(marks.join('').matchAll(/0+|[12]+/gu), ({ index, 0: run }) => ({
    text: span.text.slice(index, index + run.length),
    tone: run.startsWith('0') ? span.tone : 'badge-warn',
  }));
}
