/** Prints the changed lines of texts. */
import { type FieldChange, isTextChange, lineDiff } from '../../messaging/rules/model/line-diff.js';
import { certificateLines } from '../presentation/certificates.js';
import { emphasisOfLine } from '../presentation/field-changes.js';
import { clean } from '../presentation/text.js';
import { type Output, styleOf } from './output.js';

/** A heading and a unified diff for each of the changes that is a text of several lines. */
export function diffLines(
  out: Output,
  changes: readonly FieldChange[],
  indent: string,
  changedMax?: number,
): readonly string[] {
  return changes.filter(isTextChange).flatMap((change) => {
    const { summary, lines } = lineDiff(change, changedMax);
    const heading = `${clean(change.field.replace(/^spec\./, ''))} ${change.after === undefined ? 'removed' : summary}`;
    return [indent + heading, ...paintedDiff(out, [...certificateLines(change).map(clean), ...lines], `${indent}  `)];
  });
}

export function paintedDiff(out: Output, lines: readonly string[], indent: string): readonly string[] {
  return lines.map((line) => {
    const emphasis = emphasisOfLine(line);
    return indent + (emphasis === undefined ? line : out.style(styleOf(emphasis), line));
  });
}
