/** The lines below every screen: the result of the last action, and the available keys or the filter that is being typed. */

import { formatCount } from '../../../presentation/format.js';
import { glyphs, type Level } from '../../../presentation/tones.js';
import { type Binding, keyLabel } from '../../key-bindings.js';
import type { TextInput } from '../../state/input/text-input.js';
import { type FlashLines, flashIndent } from '../../state/layout.js';
import { inputSpans } from './input.js';
import { dim, justify, Line, type Spans, widthOf } from './line.js';
import { Lines } from './lines.js';
import { useViewport } from './viewport.js';

interface Flash extends FlashLines {
  readonly level: Level;
}

interface Filter {
  readonly input: TextInput;
  /** What can be typed besides plain words. */
  readonly forms: string;
  /** The keys that end the input, as they are shown. */
  readonly applyKey: string;
  readonly cancelKey: string;
}

export interface FooterProps {
  readonly flash: Flash | null;
  readonly filter: Filter | null;
  /** The keys that work on this screen. */
  readonly bindings: readonly Binding[];
  /** The selected row of the list that is shown. */
  readonly cursor: { readonly index: number; readonly count: number } | null;
}

export function Footer({ flash, filter, bindings, cursor }: FooterProps) {
  const { width } = useViewport();
  const lines = flash === null ? [] : flashSpans(flash);
  return (
    <>
      {flash !== null && <Lines lines={lines} width={width} height={lines.length} />}
      <Line
        spans={filter === null ? keySpans(bindings, cursorSpans(cursor), width) : filterSpans(filter)}
        width={width}
      />
    </>
  );
}

function flashSpans({ level, sentence, remedy }: Flash): readonly Spans[] {
  const indent = ' '.repeat(flashIndent);
  return [
    ...sentence.map(
      (text, row): Spans => [{ text: `${row === 0 ? ` ${glyphs[level]} ` : indent}${text}`, tone: level }],
    ),
    ...remedy.map((text): Spans => [dim(`${indent}${text}`)]),
  ];
}

function filterSpans({ input, forms, applyKey, cancelKey }: Filter): Spans {
  return [
    { text: ' /', tone: 'key' },
    ...inputSpans(input),
    dim(`   ${applyKey} applies, ${cancelKey} cancels, ${forms}`),
  ];
}

/** The hints for as many of the most useful keys as fit. `?` shows all keys. */
function keySpans(bindings: readonly Binding[], right: Spans, width: number): Spans {
  const entries = bindings.toSorted((a, b) => footerRank(a) - footerRank(b));
  let left = width - 1 - widthOf(right);
  const chosen = new Set<Binding>();
  for (const entry of entries.toSorted((a, b) => needOf(b) - needOf(a))) {
    const needed = widthOf(footerEntry(entry));
    if (needed > left) continue;
    left -= needed;
    chosen.add(entry);
  }
  return justify(entries.filter((entry) => chosen.has(entry)).flatMap(footerEntry), right, width);
}

function footerEntry({ keys, footer = '' }: Binding): Spans {
  return [{ text: ` ${keyLabel(keys[0] ?? '')}`, tone: 'key' }, dim(` ${footer} `)];
}

/**
 * The priority of a key in the footer. Keys that reveal other keys or go back come first, then keys that are hard to
 * guess.
 */
function needOf({ action }: Binding): number {
  if (['help', 'palette', 'back'].includes(action)) return 3;
  if (['actions', 'changes', 'undo'].includes(action)) return 2;
  return ['mend', 'enter', 'log', 'quit'].includes(action) ? 1 : 0;
}

function footerRank({ action }: Binding): number {
  const first = ['help', 'palette', 'mend'];
  const last = ['back', 'quit'];
  return first.includes(action) ? -1 : last.includes(action) ? 1 : 0;
}

function cursorSpans(cursor: FooterProps['cursor']): Spans {
  if (cursor === null || cursor.count === 0) return [];
  return [dim(`${formatCount(cursor.index + 1)} of ${formatCount(cursor.count)} `)];
}
