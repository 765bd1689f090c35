/** Screens that consist of text. Functions produce the lines, which scroll together. */
import { Box } from 'ink';
import { createContext, useContext, useLayoutEffect } from 'react';
import { phraseOf, type Reason } from '../../../messaging/health/reason.js';
import type { Phrase } from '../../../messaging/util/phrase.js';
import { formatCount } from '../../presentation/format.js';
import { fitted, wrapPhrase } from '../../presentation/text.js';
import { glyphs, type Tone } from '../../presentation/tones.js';
import { countersInWords } from '../state/data/counters.js';
import { Line, type Spans } from './components/line.js';
import { Lines } from './components/lines.js';
import { useViewport } from './components/viewport.js';

/** Receives the first line of a text's last page, which the reducer needs to scroll back from the end. */
export const TextDrawn = createContext<(lastPageTop: number) => void>(() => undefined);

interface TextScreenProps {
  readonly lines: readonly Spans[];
  readonly top?: number;
  readonly height?: number;
}

/** Draws scrollable lines. If they do not all fit, the last row shows which of them are visible. */
export function TextScreen(props: TextScreenProps) {
  const viewport = useViewport();
  const { lines, top = viewport.scroll, height = viewport.height } = props;
  const columns = viewport.width;
  const scrolls = lines.length > height;
  const room = height - (scrolls ? 1 : 0);
  const lastPageTop = Math.max(0, lines.length - room);
  const report = useContext(TextDrawn);
  useLayoutEffect(() => report(lastPageTop), [report, lastPageTop]);
  const from = Math.max(0, Math.min(top, lastPageTop));
  const where: Spans = [
    {
      text: ` lines ${formatCount(from + 1)} to ${formatCount(Math.min(lines.length, from + room))} of ${formatCount(lines.length)}  `,
      tone: 'dim',
    },
    {
      text: viewport.keysOf(from + room < lines.length ? ['down', 'page-down'] : ['up', 'page-up']),
      tone: 'key',
    },
    { text: ' scroll', tone: 'dim' },
  ];
  return (
    <Box flexDirection="column">
      <Lines lines={lines} width={columns} height={room} top={from} />
      {scrolls ? <Line spans={where} width={columns} /> : null}
    </Box>
  );
}

export interface Field {
  readonly name: string;
  readonly value: string | Phrase;
  readonly tone?: Tone | undefined;
}

/** Names in one column, values in the next; a long value continues on the following lines. */
export function fieldLines(fields: readonly Field[], width: number): readonly Spans[] {
  const nameWidth = 20;
  return fields.flatMap(({ name, value, tone }) =>
    wrapPhrase(value, Math.max(10, width - nameWidth - 4)).map(
      (line, index): Spans => [
        { text: `  ${fitted(index === 0 ? name : '', nameWidth)} `, tone: 'dim' },
        { ...line, tone },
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

/** The remedy, shown below the problem. */
export function remedyLines(remedy: string, width: number): readonly Spans[] {
  return remedy === '' ? [] : sentenceLines(' ', `→ ${remedy}`, width, 'dim');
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
  return [
    { text: '   Press ', tone: 'dim' },
    { text: key, tone: 'key' },
    { text: ` to ${what}`, tone: 'dim' },
  ];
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
