/**
 * The history screens: a chronological list of events and incidents, and the details of one entry with its surrounding
 * events.
 */

import { inSeconds, writesDuring } from '../../../../messaging/rules/history/incidents.js';
import { eventKeyOf } from '../../../../messaging/wire/history-kinds.js';
import type { EventRow } from '../../../presentation/event-row.js';
import { formatClock, formatTime } from '../../../presentation/format.js';
import { wrap } from '../../../presentation/text.js';
import { glyphs, levelWords } from '../../../presentation/tones.js';
import { yamlLines } from '../../../presentation/yaml.js';
import { historyRows } from '../../state/data/history.js';
import { type FoldedRow, foldWrites } from '../../state/lists/folded-events.js';
import type { HistoryData, HistoryRow, IncidentRow } from '../../state/state.js';
import { headingSpans } from '../components/heading.js';
import type { Spans } from '../components/line.js';
import { useViewport, type Viewport } from '../components/viewport.js';
import { section } from './member.js';
import { type Field, fieldLines, sentenceLines, TextScreen } from './text.js';

export function Moment({ history, row }: { readonly history: HistoryData; readonly row: HistoryRow }) {
  return <TextScreen lines={historyLines(useViewport(), history, row)} />;
}

export function historyLines(viewport: Viewport, history: HistoryData, row: FoldedRow | IncidentRow): readonly Spans[] {
  return 'incident' in row ? incidentLines(viewport, history, row) : eventLines(viewport, history, row);
}

/** Number of events that are shown before and after the selected event. */
const aroundCount = 5;

function eventLines(viewport: Viewport, history: HistoryData, shown: FoldedRow): readonly Spans[] {
  const { width } = viewport;
  const events = eventsOf(history);
  const at = events.findIndex(({ key }) => key === shown.key);
  const row = events[at] ?? shown;
  const around = at === -1 ? [row] : events.slice(Math.max(0, at - aroundCount), at + aroundCount + 1);
  return [
    headingSpans({ title: row.type, info: infoOf(row, formatTime(row.at)), width }),
    ...sentenceLines(' ', row.sentence, width, 'plain'),
    [],
    ...(shown.parts === undefined
      ? [
          ...section('Before and after', width, timeLine(around, row.at, new Set([row.key]), width)),
          ...section('Event as published', width, yamlLines(row.event, width)),
        ]
      : section('Newest first', width, timeLine(shown.parts.slice(0, aroundMax), row.at, new Set(), width))),
  ];
}

/** Events within this time before and after an incident are shown, because they may be related to it. */
const aroundMs = 60_000;
const aroundMax = 200;

function incidentLines(
  viewport: Viewport,
  history: HistoryData,
  { incident, level, type, ...row }: IncidentRow,
): readonly Spans[] {
  const { width } = viewport;
  const { title, cause, startedAt, endedAt } = incident;
  const from = startedAt - aroundMs;
  const to = (endedAt ?? row.at) + aroundMs;
  const around = eventsOf(history).filter(({ at }) => at >= from && at <= to);
  const own = new Set(incident.events.map(eventKeyOf));
  const happened = around.filter(({ key }) => own.has(key));
  const fields: readonly Field[] = [
    { name: 'Began', value: formatTime(startedAt) },
    endedAt === null
      ? { name: 'Ended', value: 'not yet', tone: 'bad' }
      : { name: 'Ended', value: `${formatTime(endedAt)}, after ${inSeconds(endedAt - startedAt)}` },
    { name: 'Writes', value: writesDuring(incident) },
  ];
  return [
    headingSpans({
      title: incident.longTitle ?? title,
      info: infoOf({ level }, endedAt === null ? 'ongoing' : 'ended'),
      width,
    }),
    ...sentenceLines(' ', `${cause}.`, width, 'plain'),
    [],
    ...fieldLines(fields, width),
    [],
    ...section('What happened', width, timeLine(happened, startedAt, own, width)),
    ...section(
      'All events, from a minute before to a minute after',
      width,
      timeLine(
        foldWrites(around.toReversed(), history.completeSince).toReversed().slice(0, aroundMax),
        startedAt,
        own,
        width,
      ),
    ),
  ];
}

export const infoOf = ({ level }: Pick<HistoryRow, 'level'>, text: string): Spans => [
  { text: `${glyphs[level]} ${levelWords[level]}  ${text}`, tone: level === 'info' ? 'dim' : level },
];

/** All events that are known, oldest first. */
function eventsOf(history: HistoryData): readonly EventRow[] {
  return historyRows({ history })
    .flatMap((row) => ('event' in row ? [row] : []))
    .reverse();
}

/** Lists events with their time relative to `zero`. Events whose keys are in `marked` are highlighted. */
function timeLine(
  rows: readonly EventRow[],
  zero: number,
  marked: ReadonlySet<string>,
  width: number,
): readonly Spans[] {
  return rows.flatMap((row): readonly Spans[] => {
    const isMarked = marked.has(row.key);
    const distance = `${row.at < zero ? '-' : '+'}${inSeconds(Math.abs(row.at - zero))}`;
    const before = ` ${isMarked ? '▸' : ' '} ${formatClock(row.at)} ${distance.padStart(8)}  `;
    return wrap(row.sentence, Math.max(10, width - before.length - 1)).map(
      (line, index): Spans => [
        { text: index === 0 ? before : ' '.repeat(before.length), tone: isMarked ? 'accent' : 'dim' },
        { text: line, tone: isMarked ? 'plain' : 'dim' },
      ],
    );
  });
}
