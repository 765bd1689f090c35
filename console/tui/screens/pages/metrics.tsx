/**
 * Charts of one controller's metrics over several minutes. Each column shows its highest value; missing measurements stay empty.
 */

import { lastLeaderOf } from '../../../../messaging/rules/health/judge/members.js';
import { formatCount, formatLatency, formatRate } from '../../../presentation/format.js';
import { glyphs } from '../../../presentation/tones.js';
import { inColumns, type MetricKey, metricKeys, metrics, windowsMinutes } from '../../state/data/metrics.js';
import { newest, type Series } from '../../state/data/series.js';
import type { Facts, NodeRecord } from '../../state/state.js';
import { headingSpans } from '../components/heading.js';
import { dim, justify, type Spans, widthOf } from '../components/line.js';
import { chartLines, scaleWidth, timeAxis } from '../components/spark.js';
import { useViewport, type Viewport } from '../components/viewport.js';
import { ageSpans } from './overview.js';
import { sentenceLines, TextScreen } from './text.js';

const gapColumns = 3;
const secondsPerColumnMin = 2;
const chartHeightMax = 16;

interface MetricsProps {
  readonly facts: Facts;
  /** The controller to show; null: the leader. */
  readonly wanted: string | null;
  /** Index of the charts' time span in `windowsMinutes`. */
  readonly window: number;
}

export function Metrics({ facts, wanted, window }: MetricsProps) {
  const viewport = useViewport();
  const columns = viewport.width;
  const leader = lastLeaderOf(facts)?.record;
  const record = facts.nodes.get(wanted ?? leader?.status.node ?? '');
  const minutes = windowsMinutes[window] ?? windowsMinutes[0];
  if (record === undefined) {
    const sentence =
      wanted === null
        ? `No leader is known. Press ${viewport.keyOf('next')} to see the metrics of each controller.`
        : `No status has been received from ${wanted}.`;
    return <TextScreen lines={sentenceLines(glyphs.warn, sentence, columns, 'warn')} />;
  }
  const across = columns >= 160 ? 3 : 2;
  const width = Math.floor((columns - (across - 1) * gapColumns) / across);
  const seconds = minutes * 60;
  // Each column covers at least two seconds, because statuses are about a second apart and one second may have none.
  const points = Math.min(width - scaleWidth, seconds / secondsPerColumnMin);
  const each = Math.ceil(seconds / points);
  const who = `${record.status.node}${record.status.node === leader?.status.node ? ', the leader' : ''}`;
  const title = headingSpans({
    title: `Metrics of ${who}`,
    info: [
      dim(minutes === 1 ? 'the last minute' : `the last ${minutes} minutes`),
      dim(`, each bar is the peak of ${each} s`),
      ...ageSpans(viewport, record.heardAt, null),
    ],
    width: columns,
  });
  const room = Math.floor((viewport.height - 1) / Math.ceil(metricKeys.length / across));
  const height = chartHeight(room);
  const cells = metricKeys.map((key, at) => [
    ...cellLines(viewport, record, key, { width, points, seconds, height }),
    // In a short terminal, the charts of a column share the axis below the last of them.
    ...(room >= height + 2 || at >= metricKeys.length - across ? [timeAxis(seconds, width)] : []),
    ...(room >= height + 3 ? [[]] : []),
  ]);
  return <TextScreen lines={[title, ...beside(cells, across, width)]} />;
}

/** Makes the charts as high as possible while all fit on the screen, but never too low to read. */
function chartHeight(room: number): number {
  return Math.max(2, Math.min(chartHeightMax, room >= 6 ? room - 3 : room - 2));
}

interface CellSize {
  readonly width: number;
  readonly points: number;
  readonly seconds: number;
  readonly height: number;
}

function cellLines(viewport: Viewport, record: NodeRecord, key: MetricKey, size: CellSize): readonly Spans[] {
  const { title, explains } = metrics[key];
  const series: Series = record.measured.series[key] ?? [];
  // The current second is incomplete, so show the one before as the newest.
  const second = Math.floor(viewport.now / 1_000) - 1;
  const values = inColumns(series, second, size.seconds, size.points);
  const measured = values.filter((value) => value !== null);
  const now = newest(series, Math.floor(viewport.now / 1_000));
  const right: Spans =
    measured.length === 0
      ? [dim('not measured')]
      : [
          { text: now === null ? '-' : valueText(key, now), tone: 'strong' },
          dim(`  max ${valueText(key, Math.max(...measured))}`),
        ];
  const left: Spans = [{ text: title }, dim(`  ${explains}`)];
  const heading = widthOf(left) + widthOf(right) + 3 > size.width ? left.slice(0, 1) : left;
  return [justify(heading, right, size.width), ...chartLines(values, size, (value) => valueText(key, value))];
}

function valueText(key: MetricKey, value: number): string {
  switch (metrics[key].kind) {
    case 'rate':
      return formatRate(value);
    case 'milliseconds':
      return formatLatency(value);
    case 'entries':
    case 'count':
      return formatCount(value);
  }
}

function beside(cells: readonly (readonly Spans[])[], across: number, width: number): readonly Spans[] {
  const lines: Spans[] = [];
  for (let at = 0; at < cells.length; at += across) {
    const row = cells.slice(at, at + across);
    const height = Math.max(...row.map((cell) => cell.length));
    for (let line = 0; line < height; line += 1) {
      lines.push(
        row.flatMap((cell, index) => {
          const spans = cell[line] ?? [];
          const last = index === row.length - 1;
          return last ? spans : [...spans, { text: ' '.repeat(Math.max(0, width - widthOf(spans)) + gapColumns) }];
        }),
      );
    }
  }
  return lines;
}
