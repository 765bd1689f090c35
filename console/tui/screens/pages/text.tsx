/** Screens that consist of text. Functions produce the lines, which scroll together. */

import { isDeepStrictEqual } from 'node:util';
import { Box } from 'ink';
import { createContext, useContext, useLayoutEffect } from 'react';
import { phraseOf, type Reason } from '../../../../messaging/rules/health/word/reason.js';
import type { Phrase } from '../../../../messaging/util/phrase.js';
import { consoleLines } from '../../../presentation/aimed-commands.js';
import { emphasisOfLine } from '../../../presentation/field-changes.js';
import { formatCount } from '../../../presentation/format.js';
import { breakWord, cells, cutNames, ellipsis, fitted, wrapPhrase } from '../../../presentation/text.js';
import { glyphs, type Tone } from '../../../presentation/tones.js';
import { countersInWords } from '../../state/data/counters.js';
import type { MessageOf } from '../../state/messages.js';
import type { TextSearch } from '../../state/state.js';
import { dim, Line, type Spans } from '../components/line.js';
import { Lines } from '../components/lines.js';
import { useViewport, type Viewport } from '../components/viewport.js';
import { markMatches } from './text-matches.js';

/** Receives the facts about a text that the reducer needs, and that only the screen knows. */
export const TextDrawn = createContext<(message: TextMessage) => void>(() => undefined);
export type TextMessage = MessageOf<'text-drawn' | 'text-searched'>;

interface TextScreenProps {
  readonly lines: readonly Spans[];
  /** Says what is hidden from this line on. */
  readonly below?: ((line: number) => string) | undefined;
  readonly top?: number;
  readonly height?: number;
}

/** Draws scrollable lines. If they do not all fit, the last row shows which of them are visible. */
export function TextScreen(props: TextScreenProps) {
  const viewport = useViewport();
  const { top = viewport.scroll, height = viewport.height } = props;
  const { search } = viewport;
  const { lines, matches } =
    search === null ? { lines: props.lines, matches: [] } : markMatches(props.lines, search.text);
  const columns = viewport.width;
  const hasStatus = lines.length > height || search !== null;
  const room = height - (hasStatus ? 1 : 0);
  const lastPageTop = Math.max(0, lines.length - room);
  const report = useContext(TextDrawn);
  useLayoutEffect(() => report({ type: 'text-drawn', lastPageTop }), [report, lastPageTop]);
  useLayoutEffect(() => {
    if (search !== null && !isDeepStrictEqual(search.lines, matches))
      report({ type: 'text-searched', text: search.text, lines: matches });
  });
  const from = Math.max(0, Math.min(top, lastPageTop));
  const hidden = props.below?.(from + room) ?? '';
  const where: Spans = [
    dim(
      ` lines ${formatCount(from + 1)} to ${formatCount(Math.min(lines.length, from + room))} of ${formatCount(lines.length)}  `,
    ),
    {
      text: viewport.keysOf(from + room < lines.length ? ['down', 'page-down'] : ['up', 'page-up']),
      tone: 'key',
    },
    dim(hidden === '' ? ' scroll' : ` for ${hidden}`),
  ];
  return (
    <Box flexDirection="column">
      <Lines lines={lines} width={columns} height={room} top={from} />
      {hasStatus ? (
        <Line spans={search === null ? where : searchSpans(viewport, search, matches.length)} width={columns} />
      ) : null}
    </Box>
  );
}

function searchSpans({ keysOf }: Viewport, { text, current }: TextSearch, count: number): Spans {
  if (count === 0) return [{ text: ` no match for "${text}"`, tone: 'warn' }];
  const keys = keysOf(['next-match', 'previous-match']);
  return [
    dim(` match ${formatCount(current + 1)} of ${formatCount(count)} for "${text}"  `),
    { text: keys, tone: 'key' },
    dim(keys === '' ? '' : ' next, previous'),
  ];
}

export interface Field {
  readonly name: string;
  readonly value: string | Phrase;
  readonly tone?: Tone | undefined;
  /** The value has a command, which must stay whole. */
  readonly isAdvice?: boolean;
}

/** Names in one column, values in the next; a long value continues on the following lines. */
export function fieldLines(fields: readonly Field[], width: number): readonly Spans[] {
  const whole = fields.map(({ name }) => name);
  const nameWidth = Math.max(20, Math.min(Math.floor(width / 3), Math.max(...whole.map(cells))));
  const names = cutNames(whole, nameWidth);
  const valueWidth = Math.max(10, width - nameWidth - 4);
  const linesOf = ({ value, isAdvice }: Field): readonly Phrase[] =>
    isAdvice === true && typeof value === 'string'
      ? consoleLines(value, valueWidth).map((text) => ({ text }))
      : wrapPhrase(value, valueWidth);
  return fields.flatMap((field, at) =>
    linesOf(field).map(
      (line, index): Spans => [
        dim(`  ${fitted(index === 0 ? (names[at] ?? '') : '', nameWidth)} `),
        { ...line, tone: field.tone },
      ],
    ),
  );
}

/** A sentence wrapped to several rows, with a mark on the first one. */
export function sentenceLines(
  mark: string,
  text: string | Phrase,
  width: number,
  tone: Tone,
  markTone: Tone = tone,
): readonly Spans[] {
  return wrapPhrase(text, Math.max(10, width - 4)).map(
    (line, index): Spans => [
      { text: index === 0 ? ` ${mark} ` : '   ', tone: markTone },
      { ...line, tone },
    ],
  );
}

/** The lines of a unified diff. A long line continues on further rows, after an ellipsis. */
export function diffRows(lines: readonly string[], width: number): readonly Spans[] {
  return lines.flatMap((line) =>
    breakWord(line.slice(1), Math.max(10, width - 5)).map(
      (piece, at): Spans => [
        { text: `${at === 0 ? `   ${line[0]}` : `  ${ellipsis} `}${piece}`, tone: emphasisOfLine(line) },
      ],
    ),
  );
}

/** Indented text whose commands can be pasted. */
export function adviceLines(text: string, width: number, tone: Tone): readonly Spans[] {
  return consoleLines(text, Math.max(10, width - 4)).map(
    (line): Spans => [
      { text: '   ', tone },
      { text: line, tone },
    ],
  );
}

/** The remedy, shown below the problem. */
export function remedyLines(remedy: string, width: number): readonly Spans[] {
  return remedy === '' ? [] : adviceLines(`→ ${remedy}`, width, 'dim');
}

/** Problems, each with its remedy. */
export function reasonLines(reasons: readonly Reason[], width: number): readonly Spans[] {
  return reasons.flatMap(({ level, remedy, ...statement }) => [
    ...sentenceLines(glyphs[level], phraseOf(statement), width, level === 'info' ? 'plain' : level, level),
    ...remedyLines(remedy, width),
  ]);
}

/** A key, and what it does here. */
export function keyLine(key: string, what: string): Spans {
  return [dim('   Press '), { text: key, tone: 'key' }, dim(` to ${what}`)];
}

/** Counters with their descriptions, side by side if there is room. */
export function counterLines(
  counters: Readonly<Record<string, number>>,
  of: 'controller' | 'router',
  width: number,
): readonly Spans[] {
  const all = countersInWords(counters, of);
  const across = Math.max(1, Math.floor(width / counterWidth));
  const down = Math.ceil(all.length / across);
  return Array.from({ length: down }, (_, line) =>
    Array.from({ length: across }, (_each, column) => all[column * down + line]).flatMap((each): Spans => {
      if (each === undefined) return [];
      const tone = each.isTrouble ? 'warn' : undefined;
      return [
        { text: `${fitted(formatCount(each.count), 11, 'right')}  `, tone },
        { text: fitted(each.text, Math.floor(width / across) - 13), tone: tone ?? 'dim' },
      ];
    }),
  );
}

/** Width for a count and the longest description. */
const counterWidth = 75;
