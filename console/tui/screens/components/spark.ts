/** Charts made of small bars. A second without a measurement stays empty; nothing is interpolated. */

import { formatRate } from '../../../presentation/format.js';
import { fitted } from '../../../presentation/text.js';
import type { Spans } from './line.js';

const bars = ['▁', '▂', '▃', '▄', '▅', '▆', '▇', '█'] as const;

/** A chart of one row; the highest value reaches the top. */
export function sparkline(values: readonly (number | null)[]): string {
  const most = Math.max(0, ...values.filter((value) => value !== null));
  return values
    .map((value) =>
      value === null ? ' ' : (bars[most === 0 ? 0 : Math.min(7, Math.floor((value / most) * 7.999))] ?? ' '),
    )
    .join('');
}

/** A chart of `height` rows, the highest row first. */
export function chart(values: readonly (number | null)[], height: number): readonly string[] {
  const most = Math.max(0, ...values.filter((value) => value !== null));
  return Array.from({ length: height }, (_, row) => {
    const below = (height - 1 - row) * 8;
    return values
      .map((value) => {
        if (value === null) return ' ';
        const eighths = most === 0 ? 0 : Math.round((value / most) * height * 8);
        // A measured zero is a thin line at the bottom, unlike a missing measurement.
        const filled = Math.min(8, Math.max(row === height - 1 ? 1 : 0, eighths - below));
        return filled <= 0 ? ' ' : (bars[filled - 1] ?? ' ');
      })
      .join('');
  });
}

/** A chart of one row for a rate with one value per second, between its time span and its scale. */
export function sparklineSpans(values: readonly (number | null)[]): Spans {
  const measured = values.filter((value) => value !== null);
  const scale = measured.length === 0 ? '' : `, max ${formatRate(Math.max(...measured))}`;
  return [
    { text: `${agoText(values.length)} `, tone: 'dim', isDecoration: true },
    { text: sparkline(values), tone: 'chart' },
    { text: ` now${scale}`, tone: 'dim', isDecoration: true },
  ];
}

/** Width of the scale at the left of a chart, with its line. */
export const scaleWidth = 8;

/** A chart with its scale. The values are stretched to the width, so there must not be more of them than columns. */
export function chartLines(
  values: readonly (number | null)[],
  { width, height }: { readonly width: number; readonly height: number },
  format: (value: number) => string,
): readonly Spans[] {
  const columns = width - scaleWidth;
  const stretched = Array.from(
    { length: columns },
    (_, at) => values[Math.floor((at * values.length) / columns)] ?? null,
  );
  const most = Math.max(0, ...values.filter((value) => value !== null));
  return chart(stretched, height).map((text, row): Spans => {
    const label = row === height - 1 ? '0' : row === 0 && most > 0 ? format(most) : '';
    return [
      { text: fitted(label, scaleWidth - 1, 'right'), tone: 'dim', isDecoration: true },
      { text: label === '' ? '│' : '┤', tone: 'rule' },
      { text, tone: 'chart' },
    ];
  });
}

/** The axis below a chart of the last `seconds`, labelled at both ends and, if there is room, in the middle. */
export function timeAxis(seconds: number, width: number): Spans {
  const columns = width - scaleWidth;
  const start = `${agoText(seconds)} `;
  const middle = columns < 24 ? '' : ` ${agoText(seconds / 2)} `;
  const end = ' now';
  const before = Math.max(0, Math.floor((columns - middle.length) / 2) - start.length);
  const after = Math.max(0, columns - before - start.length - middle.length - end.length);
  return [
    { text: '└'.padStart(scaleWidth), tone: 'rule' },
    { text: start, tone: 'dim', isDecoration: true },
    { text: '─'.repeat(before), tone: 'rule' },
    { text: middle, tone: 'dim', isDecoration: true },
    { text: '─'.repeat(after), tone: 'rule' },
    { text: end, tone: 'dim', isDecoration: true },
  ];
}

function agoText(seconds: number): string {
  return seconds < 120 ? `-${seconds}s` : `-${seconds / 60}m`;
}
