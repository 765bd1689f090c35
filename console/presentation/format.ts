/** Formats numbers, durations and times for operators. Pure: the caller passes the time. */

import type { Phrase } from '../../messaging/util/phrase.js';
import { formatClock, formatCount, formatDuration } from '../../messaging/util/words.js';
import { formatPosition, type Position } from '../../messaging/wire/position.js';

export {
  byText,
  countsInWords,
  formatClock,
  formatCount,
  formatDuration,
  inOrder,
  listed,
  plural,
} from '../../messaging/util/words.js';

/** A rate with a sensible number of digits: `0`, `0.4`, `12`, `1,204`. */
export function formatRate(value: number): string {
  if (value === 0) return '0';
  return value < 10 ? value.toFixed(1) : formatCount(Math.round(value));
}

/** Age of a value. Below a second the text is constant, so that the screen does not flicker. */
export function formatAge(ageMs: number): string {
  return ageMs < 1_000 ? '<1 s' : formatDuration(ageMs);
}

/** A position that advances with every write. Only its index is volatile, so a screen reader reports a new timeline. */
export function positionPhrase(position: Position | null): Phrase {
  return { text: formatPosition(position), stableText: formatPosition(position && { ...position, index: 0 }) };
}

/** `0.84 ms`, `12 ms`, or `-` without a measurement. */
export function formatLatency(ms: number | null): string {
  if (ms === null) return '-';
  if (ms < 10) return `${ms.toFixed(2)} ms`;
  return ms < 1_000 ? `${Math.round(ms)} ms` : `${(ms / 1_000).toFixed(1)} s`;
}

/** `12.3 MiB` */
export function formatBytes(bytes: number): string {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];
  let value = bytes;
  let unit = 0;
  while (value >= 1024 && unit < units.length - 1) {
    value /= 1024;
    unit += 1;
  }
  return unit === 0 ? `${value} B` : `${value.toFixed(1)} ${units[unit]}`;
}

/** Local date and time, `2026-11-21 10:32:11`. */
export function formatTime(at: number): string {
  const date = new Date(at);
  if (Number.isNaN(date.getTime())) return '-';
  const day = [date.getFullYear(), date.getMonth() + 1, date.getDate()]
    .map((part) => String(part).padStart(2, '0'))
    .join('-');
  return `${day} ${formatClock(at)}`;
}

export function capital(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}

/** Local time for file names: `20261121-103211`. */
export function clockStamp(at: number): string {
  return formatTime(at).replaceAll(/[-:]/gu, '').replace(' ', '-');
}
