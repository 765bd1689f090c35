import { graphemes } from '../../../presentation/text.js';
import type { TextInput } from '../../state/input/text-input.js';
import type { Spans } from './line.js';

/** A text field, with the cursor drawn as a thin bar. */
export function inputSpans(input: TextInput): Spans {
  const parts = graphemes(input.text);
  const before = parts.slice(0, input.cursor).join('');
  const after = parts.slice(input.cursor).join('');
  return [
    { text: before, tone: 'input' },
    { text: '▏', tone: 'accent' },
    { text: after, tone: 'input' },
  ];
}
