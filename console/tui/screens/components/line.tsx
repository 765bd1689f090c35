/** One row of the screen, made of pieces of text with tones. It is drawn as one text node, and only when it has changed. */
import { Text, useIsScreenReaderEnabled } from 'ink';
import { createContext, memo, useContext, useRef } from 'react';
import type { Phrase } from '../../../../messaging/util/phrase.js';
import { cells, clean, cut } from '../../../presentation/text.js';
import type { Tone } from '../../../presentation/tones.js';
import { withAsciiMarks } from '../../ascii-marks.js';
import { type Theme, themeFor } from '../../theme.js';
import { PaintedText } from './canvas.js';
import { paint } from './paint.js';
import { useViewport } from './viewport.js';

export interface Span extends Phrase {
  readonly tone?: Tone | undefined;
  /** Whether screen readers get a space instead of the text. */
  readonly isDecoration?: boolean;
}
export type Spans = readonly Span[];

export function widthOf(spans: Spans): number {
  return spans.reduce((sum, span) => sum + cells(span.text), 0);
}

/** Cuts the row to `width` cells, within a piece if necessary. */
export function cutSpans(spans: Spans, width: number): Spans {
  const kept: Span[] = [];
  let left = width;
  for (const span of spans) {
    if (left <= 0) break;
    const text = cut(span.text, left);
    kept.push({ ...span, text });
    left -= cells(text);
    if (text !== span.text && cells(span.text) > cells(text)) break;
  }
  return kept;
}

/** Aligns `left` and `right` to the edges; if there is no room for both, `left` is cut. */
export function justify(left: Spans, right: Spans, width: number): Spans {
  const taken = widthOf(right);
  if (taken >= width) return cutSpans(right, width);
  const shown = cutSpans(left, Math.max(0, width - taken - (taken > 0 ? 1 : 0)));
  return [...shown, { text: ' '.repeat(width - taken - widthOf(shown)) }, ...right];
}

interface LineProps {
  readonly spans: Spans;
  readonly width: number;
  readonly selected?: boolean;
}

export const Line = memo(function Line(props: LineProps) {
  return useIsScreenReaderEnabled() ? <SpokenLine {...props} /> : <DrawnLine {...props} />;
}, sameLine);

/** The text for screen readers, without decoration: rules, charts and the space between columns. */
export function spokenText(spans: Spans): string {
  return clean(
    spans
      .filter(({ tone }) => tone !== 'rule' && tone !== 'chart')
      .map(({ text, isDecoration }) => (isDecoration === true ? ' ' : text))
      .join(''),
  )
    .replaceAll(/\s+/gu, ' ')
    .trim();
}

/**
 * A value that changes with each action of the operator. When it changes, lines update their text for screen readers at
 * once.
 */
export const SpokenFor = createContext<unknown>(null);

/** How often volatile values are updated. All lines use the same periods, so that the screen is read again only once. */
const refreshEveryMs = 30_000;

/** The text for screen readers. A line in which only volatile values have changed is not read again each second. */
function useSpokenText(spans: Spans): string {
  const next = {
    text: spokenText(spans),
    stableText: spokenText(spans.map((span) => ({ ...span, text: span.stableText ?? span.text }))),
    spokenFor: useContext(SpokenFor),
    period: Math.floor(useViewport().now / refreshEveryMs),
  };
  const held = useRef(next);
  const { stableText, spokenFor, period } = held.current;
  if (period !== next.period || spokenFor !== next.spokenFor || stableText !== next.stableText) held.current = next;
  return held.current.text;
}

/** Whether the marks in the text for screen readers are replaced with ASCII. */
export const SpokenInAscii = createContext(false);

function SpokenLine({ spans, selected = false }: LineProps) {
  const spoken = useSpokenText(spans);
  const text = useContext(SpokenInAscii) ? withAsciiMarks(spoken) : spoken;
  return text === '' ? null : <Text>{selected ? `selected: ${text}` : text}</Text>;
}

/** Spaces look the same in every tone without a background. */
const onlySpace = /^ *$/u;
const hasGround = (tone: Tone): boolean => tone.startsWith('badge') || tone.startsWith('selected');

/**
 * Merges adjacent spans that look the same, because each span costs time in every frame. Half of all spans are spaces
 * between columns.
 */
export function joinedSpans(spans: Spans): Spans {
  const joined: Span[] = [];
  for (const span of spans) {
    const last = joined.at(-1);
    const tone = span.tone ?? 'plain';
    const before = last?.tone ?? 'plain';
    const alike = tone === before || (onlySpace.test(span.text) && !hasGround(tone) && !hasGround(before));
    if (last !== undefined && alike) joined[joined.length - 1] = { ...last, text: last.text + span.text };
    else joined.push(span);
  }
  return joined;
}

function DrawnLine({ spans, width, selected = false }: LineProps) {
  const shown = cutSpans(spans, width);
  return (
    <PaintedText
      text={paintedLine(useContext(ThemeContext), shown, width, selected)}
      width={selected ? width : widthOf(shown)}
    />
  );
}

/** Paints the row as one text. A component for each piece would be slow, because a frame has hundreds of them. */
function paintedLine(theme: Theme, spans: Spans, width: number, selected: boolean): string {
  const painted = joinedSpans(spans).map(({ text, tone = 'plain' }) => paint(text, theme, tone, selected));
  if (selected) return painted.join('') + paint(' '.repeat(width - widthOf(spans)), theme, 'selected');
  return painted.join('');
}

function sameLine(a: LineProps, b: LineProps): boolean {
  if (a.width !== b.width || a.selected !== b.selected || a.spans.length !== b.spans.length) return false;
  return a.spans.every((span, index) => {
    const other = b.spans[index];
    return span.text === other?.text && span.tone === other.tone && span.stableText === other.stableText;
  });
}

/** A piece of text that needs no attention. */
export const dim = (text: string) => ({ text, tone: 'dim' }) as const;

export const ThemeContext = createContext<Theme>(themeFor('none', 'none'));
