import { cells, graphemes } from '../../../presentation/text.js';
import type { TextInput } from '../../state/input/text-input.js';
import type { Spans } from './line.js';

/** A text field, with the cursor drawn as a thin bar. A text wider than `width` scrolls with the cursor. */
export function inputSpans(input: TextInput, width = Number.POSITIVE_INFINITY): Spans {
  const parts = graphemes(input.text);
  const before = endWithin(parts.slice(0, input.cursor), width - 2);
  const after = parts.slice(input.cursor).join('');
  return [
    { text: before, tone: 'input' },
    { text: '▏', tone: 'accent' },
    { text: after, tone: 'input' },
  ];
}

function endWithin(parts: readonly string[], width: number): string {
  let used = 0;
  const lastHidden = parts.findLastIndex((part) => {
    used += cells(part);
    return used >= width;
  });
  return `${lastHidden < 0 ? '' : '…'}${parts.slice(lastHidden + 1).join('')}`;
}
